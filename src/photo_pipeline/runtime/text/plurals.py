"""Write a number with its noun, for the English messages of commands."""


def counted(number: int, noun: str) -> str:
    """Return "1 file" or "1,200 files"; *noun* is a singular that takes an s."""
    return f"1 {noun}" if number == 1 else f"{number:,} {noun}s"
