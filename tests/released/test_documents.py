"""Status documents show as much of unusual photos as any release did."""

from released.documents import document_lines
from released.releases import lines_of


def test_status_documents_keep_the_released_promises() -> None:
    assert set(document_lines()) == lines_of("documents.txt")
