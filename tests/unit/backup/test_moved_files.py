"""A restore replaces the storage's files, except the record that may name a later owner."""

from pathlib import Path

from photo_pipeline.backup.folder import move_into


def test_restore_keeps_the_upload_record_of_a_transferred_photo(tmp_path: Path) -> None:
    files = {
        "restored/kept/upload.json": "former owner",
        "restored/kept/640.jpg": "whole",
        "restored/lost/upload.json": "only copy",
        "storage/kept/upload.json": "new owner",
        "storage/kept/640.jpg": "damaged",
        "storage/lost/640.jpg": "whole",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    storage = tmp_path / "storage"

    move_into(tmp_path / "restored", storage)

    assert (storage / "kept/upload.json").read_text() == "new owner"
    assert (storage / "kept/640.jpg").read_text() == "whole"
    assert (storage / "lost/upload.json").read_text() == "only copy"
