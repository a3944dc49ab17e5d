"""Make the key of a restic repository cheap to derive. restic has no option for that."""

import base64
import hashlib
import json
import os
from pathlib import Path

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.poly1305 import Poly1305

SCRYPT = {"N": 16, "r": 1, "p": 1}


def weaken_key(repository: Path, password: str, master_key: str) -> None:
    """Replace the only key file, in the format of restic's design document."""
    (old,) = (repository / "keys").iterdir()
    key = json.loads(old.read_text())
    salt = base64.b64decode(key["salt"])
    derived = hashlib.scrypt(password.encode(), salt=salt, n=SCRYPT["N"], r=1, p=1, dklen=64)
    cipher_key, mac_k, mac_r = derived[:32], derived[32:48], derived[48:]
    nonce = os.urandom(16)
    encrypted = _encrypt(cipher_key, nonce, master_key.encode())
    mac_s = _encrypt(mac_k, nonce, bytes(16))  # the nonce, encrypted as a single block
    mac = Poly1305.generate_tag(mac_r + mac_s, encrypted)
    key |= {**SCRYPT, "data": base64.b64encode(nonce + encrypted + mac).decode()}
    content = json.dumps(key).encode()
    old.with_name(hashlib.sha256(content).hexdigest()).write_bytes(content)
    old.unlink()


def _encrypt(key: bytes, nonce: bytes, data: bytes) -> bytes:
    return Cipher(algorithms.AES(key), modes.CTR(nonce)).encryptor().update(data)
