"""The public API for your own stages and subscribers: see docs/reference/extending.md.

The names that release 0.2.0 had in the following modules are stable too. Names that were added to
them later are internal. A name that has moved gives a DeprecationWarning, which Python hides unless
you set PYTHONWARNINGS=default::DeprecationWarning.

``domain.stage``, ``domain.messages``, ``domain.document``, ``domain.photo``, ``domain.status``,
``domain.moderation``, ``domain.trace_context``, ``domain.spans``, ``domain.provenance``,
``domain.presets.encoding``, ``domain.presets.rendition``, ``domain.presets.resize``,
``domain.presets.detect``, ``domain.presets.metadata``, ``domain.receipt``,
``imaging.checks.receipts``, ``imaging.checks.fidelity``, ``imaging.decode.opening``,
``imaging.decode.animation``, ``imaging.metadata.file_metadata``, ``imaging.metadata.manifests``,
``imaging.metadata.upload``, ``imaging.gain_map.renditions``, ``imaging.gain_map.picture``,
``imaging.encode``, ``imaging.graphics``, ``imaging.scale``, ``imaging.modes``, ``imaging.blur``,
``imaging.resize.crop``, ``imaging.resize.framing``, ``imaging.resize.ground``,
``imaging.watermark.style``, ``imaging.watermark.arrangement``, ``imaging.watermark.mark``,
``imaging.watermark.marking``, ``imaging.watermark.placement``, ``imaging.analysis.palette``,
``imaging.analysis.sharpness``, ``imaging.analysis.exposure``, ``imaging.analysis.perceptual_hash``,
``detectors.detector``, ``detectors.registry``, ``detectors.models``, ``detectors.faces``,
``detectors.faces_to_blur``, ``detectors.faces_to_show``, ``subscribers``, ``storage.blobs``,
``storage.photos``, ``storage.delivery_log``, ``metrics``, ``settings``, ``storage.backends``,
``storage.identity.purpose``, ``webhooks.sender``, ``webhooks.receiver``, ``webhooks.signing``,
``errors``
"""

from photo_pipeline.domain.document import StatusDocument
from photo_pipeline.domain.messages import OutcomeEvent
from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.stage import ORIGINAL, Note, Output, Parameters, Picture, Stage, Subject
from photo_pipeline.domain.status import EventType, PhotoStatus
from photo_pipeline.errors import PermanentError, RetryableError, ServiceUnavailableError
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.encode import encode
from photo_pipeline.imaging.scale import fit, shrink
from photo_pipeline.subscribers import ALL_EVENTS, Handle, Subscriber, Tools

__all__ = [  # noqa: RUF022  # grouped: stages, pictures, subscribers, errors
    "ORIGINAL", "Note", "Output", "Parameters", "Picture", "Stage", "Subject",
    "Encoding", "encode", "fit", "open_upright", "shrink",
    "ALL_EVENTS", "EventType", "Handle", "OutcomeEvent", "PhotoStatus", "StatusDocument",
    "Subscriber", "Tools",
    "PermanentError", "RetryableError", "ServiceUnavailableError",
]  # fmt: skip
