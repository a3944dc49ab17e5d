"""Track which stages are paused."""

import asyncio

from photo_pipeline.domain.presets.stored import (
    BLUR_FACES,
    StoredStages,
    blur_lists,
    blurs_plates,
    reads_text,
)
from photo_pipeline.errors import (
    FaceModelPendingError,
    OcrModelPendingError,
    PhotoPipelineError,
    PlateModelMissingError,
    PlateModelPendingError,
    StoreUnavailableError,
)
from photo_pipeline.pipeline.broker.consumer import QueuePausedError
from photo_pipeline.pipeline.worker.service_outages import ServiceOutages
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.mongo.installation.state import MongoStagePauses


class Pauses:
    """The paused ``stages``, as this process last read them.

    Stages in ``downloading`` wait for their models, and are paused in this process only. If the
    download fails, these stages resume, and only the photos that need a missing model wait:

    - While ``awaits_face_model`` is set, photos whose faces must be blurred wait.
    - While ``awaits_ocr_model`` is set, photos whose text must be read wait. The first such photo
      sets the event ``ocr_wanted``, which requests the download of that model.
    - ``awaits_plate_model`` and ``plates_wanted`` do the same for photos whose plates must be
      blurred. These photos also wait while ``plate_problem`` says why the model is unavailable.

    ``outages`` has the stages that wait for a service, likewise in this process only.
    """

    def __init__(self, store: MongoStagePauses, metrics: Metrics) -> None:
        self._store = store
        self._metrics = metrics
        self._by_operator: frozenset[str] | None = None
        self.downloading: frozenset[str] = frozenset()
        self.awaits_face_model = False
        self.awaits_ocr_model = False
        self.ocr_wanted = asyncio.Event()
        self.awaits_plate_model = False
        self.plates_wanted = asyncio.Event()
        self.plate_problem: str | None = None
        self.stages: frozenset[str] = frozenset()
        self.outages = ServiceOutages()

    def request_models(self, preset: StoredStages) -> PhotoPipelineError | None:
        """Ask for the models that *preset* needs; return why its detection must wait, or None."""
        if self.awaits_ocr_model and reads_text(preset):
            self.ocr_wanted.set()
            return OcrModelPendingError()
        if self.awaits_face_model and BLUR_FACES in blur_lists(preset):
            return FaceModelPendingError()
        if self.plate_problem and blurs_plates(preset):
            return PlateModelMissingError(f"licence plates cannot be blurred: {self.plate_problem}")
        if self.awaits_plate_model and blurs_plates(preset):
            self.plates_wanted.set()
            return PlateModelPendingError()
        return None

    async def require_running(self, stage: str) -> None:
        """Raise QueuePausedError if *stage* is paused now.

        While the database is unavailable, the last known state applies. Raises
        StoreUnavailableError if the state has never been read.
        """
        try:
            self._by_operator = await self._store.paused()
        except StoreUnavailableError:
            if self._by_operator is None:
                raise
        self.stages = self._by_operator | self.downloading
        self._metrics.stage_paused.labels(stage).set(stage in self._by_operator)
        if stage in self._by_operator:
            raise QueuePausedError(f"an operator has paused the stage {stage}")
        if stage in self.downloading:
            raise QueuePausedError(f"the stage {stage} waits for the download of a model")
