"""Make a black-and-white rendition."""

from collections.abc import Mapping

from photo_pipeline.sdk import ORIGINAL, Encoding, Output, Parameters, Stage, encode, open_upright


class MonochromeParameters(Parameters):
    side: int = 1280


def monochrome(inputs: Mapping[str, bytes], parameters: MonochromeParameters) -> Output:
    image = open_upright(inputs[ORIGINAL], parameters.side)
    grey = image.convert("LA").convert(image.mode)
    picture = encode("monochrome", grey, Encoding(format="webp"))
    return Output(pictures=(picture,), facts={"side": max(grey.size)})


STAGE = Stage(
    version=1,
    parameters=MonochromeParameters,
    transform=monochrome,
    reads=lambda parameters: (ORIGINAL,),
    writes=lambda parameters: ("monochrome",),
    confined=True,
)
