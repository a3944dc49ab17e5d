"""The time at which a photo was taken: ``2019-07-14T00:30:00``, with ``+13:00`` if that is known.

It stays text, because MongoDB would convert a date to UTC and lose the local day. The texts sort
by local time, and their first ten characters are the day.
"""

import re
from datetime import UTC, datetime, timedelta, timezone
from itertools import takewhile
from typing import Final

MIN_YEAR: Final = 1000
"""Cameras and programs write the years 0 and 1 for an unknown date."""
MAX_OFFSET: Final = timedelta(hours=14)
OFFSET_STEP: Final = timedelta(minutes=15)
EXPECTED: Final = "must be a day or a time, such as 2019-07-14 or 2019-07-14T00:30:00+13:00"
MAX_CLOCK_LEAD: Final = timedelta(days=1)  # ahead of UTC: the time zone, and a clock that is off
EPOCHS: Final = ("1601-01-01", "1904-01-01", "1970-01-01")  # zero in Windows, QuickTime and Unix

_LOCAL_LENGTH: Final = len("2019-07-14T00:30:00")
_UTC: Final = "+00:00"
_TIME: Final = re.compile(
    r"""
    (?P<date>
        \d{4}(?:[-:/.]\d\d?){0,2}                       # 2019, 2019-07 or 2019:07:14
      | \d{8}                                           # 20190714
    )
    (?:
        (?:T|[ ]+)                                      # between the date and the time
        (?P<time>\d\d?:\d\d(?::\d\d)?|\d{6})            # 0:30, 00:30:00 or 003000
        (?:[.,]\d+)?                                    # a fraction of a second
        [ ]?(?P<offset>Z|UTC|[+-]\d\d(?::?\d\d)?)?      # Z, UTC, +13, +1300 or +13:00
    )?
    """,
    re.ASCII | re.IGNORECASE | re.VERBOSE,
)
# A date whose day is missing or 00, such as 1970, 1970-01 or 19700000.
_WITHOUT_DAY: Final = re.compile(r"\d{4}(?:\D?\d\d)??(?:$|\D?00)")
# The date and time in names such as "IMG_20190714_003000", "Screenshot 2019-07-14 at 9.30.00 PM"
# and "IMG-20190714-WA0001".
_IN_FILE_NAME: Final = re.compile(
    r"""
    (?<![\da-f])                                # not within a number or a hexadecimal id
    (?P<date>
        (?:19|20)\d\d                           # the year
        (?P<date_separator>[-_.])?\d\d          # the month
        (?(date_separator)[-_.])\d\d            # the day, with a separator if the month has one
    )
    (?:
        \D{0,9}                                 # text before the time, such as "_" or " at "
        (?P<hour>\d\d|\d(?=\.))                 # a single digit only before a dot
        (?P<time_separator>[-_.]?)
        (?P<minute>[0-5]\d)
        (?P=time_separator)                     # the same separator again
        (?P<second>[0-5]\d)
        (?:\d{3})?                              # milliseconds
        (?!\d)                                  # the number ends here
        (?:\s(?P<am_pm>[AaPp])\.?\s?[Mm]\b)?    # " PM" or " p. m."
      |                                         # or a date without a time:
        (?(date_separator)
            (?!\d)                              # with separators, no digit may follow
          | -WA                                 # eight digits are a date only in WhatsApp's names
        )
    )
    """,
    re.VERBOSE,
)


def parse_capture_time(text: str) -> str:
    """Normalize a time from ISO 8601, XMP, EXIF or IPTC; return "" if *text* is invalid.

    A year, a month or a day alone stands for its beginning. IPTC writes an unknown part as 00,
    and EXIF as blanks. Some Android phones write 00:08 as 24:08 of the same day.
    """
    found = _TIME.fullmatch(text.strip().rstrip(": "))
    if found is None:
        return ""
    day = _iso_day(found["date"])
    time_of_day = _iso_time(found["time"] or "")
    offset = (found["offset"] or "").upper().replace("UTC", "Z")
    try:
        time = datetime.fromisoformat(f"{day}T{time_of_day}{offset}")
    except ValueError:
        return ""
    is_valid = time.year >= MIN_YEAR and abs(time.utcoffset() or timedelta()) <= MAX_OFFSET
    return time.isoformat() if is_valid else ""


def _iso_day(text: str) -> str:
    """Return the day in *text* as ``2019-07-14``; a missing or unknown month or day is 01."""
    year = text[:4]
    numbers = re.findall(r"\d\d?", text[4:])
    known = takewhile(lambda number: int(number) != 0, numbers)
    month, day, *_ = [*known, "1", "1"]
    return f"{year}-{month:0>2}-{day:0>2}"


def _iso_time(text: str) -> str:
    """Return the time of day in *text* as ``00:30:00``; a missing part is 00."""
    numbers = re.findall(r"\d\d?", text)
    hour, minute, second, *_ = [*numbers, "0", "0", "0"]
    if hour == "24":
        hour = "0"
    return f"{hour:0>2}:{minute:0>2}:{second:0>2}"


def parse_device_time(text: str) -> str:
    """Parse a time; return "" if it is invalid, in the future, or from a clock that was never set.

    An unset clock shows one of EPOCHS. But a date without a day, such as "1970" on a scan, does not
    come from a clock, so it is valid.
    """
    taken_at = parse_capture_time(text)
    if not taken_at:
        return ""
    local = local_time(taken_at)
    is_epoch = any(abs(local - local_time(epoch)) <= MAX_OFFSET for epoch in EPOCHS)
    is_future = local.replace(tzinfo=UTC) > datetime.now(UTC) + MAX_CLOCK_LEAD
    is_unset = is_epoch and not _WITHOUT_DAY.match(text.strip())
    return "" if is_future or is_unset else taken_at


def time_in_file_name(name: str) -> str:
    """Return the time that a phone, a messenger or a screenshot tool has put into *name*, or ""."""
    found = _IN_FILE_NAME.search(name)
    if found is None:
        return ""
    hour, minute, second = (int(found[part] or 0) for part in ("hour", "minute", "second"))
    if found["am_pm"]:
        hour %= 12
        if found["am_pm"] in "Pp":
            hour += 12
    zone = "Z" if name.startswith("PXL_") else ""  # Pixel phones name their files in UTC
    date = found["date"].replace("_", "-")
    return parse_device_time(f"{date} {hour}:{minute:02}:{second:02}{zone}")


def refine(best: str, other: str) -> str:
    """Return the time *best*, completed by *other* if both describe the same moment.

    Programs drop the offset or the time of day when they copy a date, and Google Takeout has UTC.
    """
    has_offset = len(best) != _LOCAL_LENGTH
    known_part = best if has_offset else best.removesuffix("00:00:00")  # midnight may mean unknown
    if other.startswith(known_part):  # *other* only adds a time of day or an offset
        return other
    if not best.endswith(_UTC):
        return best
    # If *other* is the local time of the same moment, the difference is the UTC offset.
    local = local_time(other)
    offset = local - local_time(best)
    if abs(offset) > MAX_OFFSET or offset % OFFSET_STEP:  # no time zone has such an offset
        return best
    with_offset = local.replace(tzinfo=timezone(offset)).isoformat()
    # Both texts begin with the same local time. They conflict only if *other* has another offset.
    offsets_conflict = not with_offset.startswith(other)
    return best if offsets_conflict else with_offset


def local_time(taken_at: str) -> datetime:
    return datetime.fromisoformat(taken_at[:_LOCAL_LENGTH])


def as_exif(taken_at: str) -> tuple[str, str]:
    """Return the values of the EXIF tags DateTimeOriginal and OffsetTimeOriginal."""
    local = taken_at[:_LOCAL_LENGTH]
    offset = taken_at[_LOCAL_LENGTH:]
    return local.replace("-", ":").replace("T", " "), offset
