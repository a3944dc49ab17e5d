"""The form fields that the service drops without listing them in ``ignored``."""

import re
from typing import Final

AUTOMATIC_FIELDS: Final = re.compile(
    r"(_|dz|qq|flow|resumable|chunk).*|.*(csrf|xsrf|token|captcha|nonce).*"
    r"|filename|filetype|name|type|size|submit|commit|utf8|max_file_size",
    re.IGNORECASE,
)
"""Fields that browsers, web frameworks and upload widgets add by themselves."""
