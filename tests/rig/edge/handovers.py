"""Signs the orders of handovers without Godwit's code, and puts them into the fake gateway's settings."""
import hashlib
import json
import pathlib

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec


def order_for(device, serial, recipient, **other):
    identity = pathlib.Path(device.data, "identity")
    key = x509.load_pem_x509_certificate((identity / "cert.pem").read_bytes()).public_key().public_bytes(
        serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    return json.dumps({"godwit-edge-handover": 1, "serial": serial, "key": hashlib.sha256(key).hexdigest(),
                       "device": json.loads((identity / "device.json").read_text())["device"],
                       "bucket": "buyer", "prefix": "b/", "recipients": [recipient], **other})


def offer(gateway, signer, order, serial):
    """A device fetches it at its next start."""
    key = serialization.load_pem_private_key(pathlib.Path(signer.path).read_bytes(), None)
    gateway.settings["handover"] = {"number": gateway.numbers, "serial": serial, "order": order,
                                    "signature": key.sign(order.encode(), ec.ECDSA(hashes.SHA256())).hex()}
