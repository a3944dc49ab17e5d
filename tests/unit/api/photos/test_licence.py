"""A photo has one licence, in its status document and in its pictures."""

import json
from dataclasses import replace
from typing import Any

import pytest

from photo_pipeline.api.endpoints.photos.editing import MERGE_PATCH
from photo_pipeline.storage.photos import mark_deleted
from support.licences import CC_BY, LICENSED, OWN, RESERVED, STAYING, licence_texts, licensed_jpeg
from support.text_site import (  # noqa: F401
    CHECKS,
    TextSite,
    all_stages_in_one_process,
    jpeg,
    preset,
    text_site,
)

pytestmark = pytest.mark.mongodb


@pytest.fixture(autouse=True)
def _keep_rights(site: TextSite) -> None:
    site.change_presets(default=preset("copyright", "creator", "licence", **CHECKS))


async def stated(site: TextSite) -> dict[str, str]:
    """Return what the status document says about the licence; the picture must agree."""
    details = licence_texts((await site.send("GET", "/photos/{}"))["details"])
    in_picture = licence_texts(await site.embedded())
    assert in_picture.pop("web_statement", None) == details.get("licence")
    details.pop("web_statement", None)
    assert in_picture == details
    return details


async def upload_as(site: TextSite, caller: Any, data: bytes, **fields: str) -> set[str]:
    """Upload with *caller*, and return the names of the ignored fields."""
    status, accepted = await caller.upload(data, **fields)
    assert status == 202, accepted
    site.id = accepted["id"]
    await site.send("GET", "/photos/{}")
    return {each["field"] for each in accepted.get("ignored", ())}


async def upload_url(site: TextSite, **fixed: str) -> str:
    url: str = (await site.send("POST", "/uploads", 201, json=fixed))["url"]
    return url[url.index("/uploads/") :]


@pytest.mark.parametrize("way", ["form", "sidecar", "token", "upload URL", "edit", "correction"])
@pytest.mark.parametrize("sent", [RESERVED, {"licence": f"{CC_BY}deed.es"}], ids=["terms", "url"])
async def test_either_field_replaces_the_licence_of_the_file(
    site: TextSite, way: str, sent: dict[str, str]
) -> None:
    caller = await site.operator.token("ada", **sent) if way == "token" else site.operator
    fields = {"form": sent, "sidecar": {"sidecar": json.dumps(sent)}}.get(way, {})
    if way == "upload URL":
        fields = {"path": await upload_url(site, **sent)}
    await upload_as(site, caller, licensed_jpeg(), **fields)
    if way in ("edit", "correction"):
        await site.send("PATCH", "/photos/{}" if way == "edit" else "/photos/{}/upload", json=sent)

    assert await stated(site) == sent
    assert (await site.embedded()).items() >= STAYING.items()


async def test_licence_of_the_file_overrides_its_web_statement(site: TextSite) -> None:
    site.change_presets(default=preset("licence"))
    await site.upload(licensed_jpeg({"licence": CC_BY, "web_statement": OWN}))
    assert await stated(site) == {"licence": CC_BY}
    await site.upload(licensed_jpeg({"web_statement": OWN}))
    assert await stated(site) == {"licence": OWN}


async def test_file_cannot_supply_another_kind_of_url(site: TextSite) -> None:
    await site.upload(licensed_jpeg({"licence": "javascript:go()", "web_statement": "data:,x"}))
    assert await stated(site) == {}


async def test_null_removes_the_licence(site: TextSite) -> None:
    await site.upload(licensed_jpeg(), licence=OWN)
    await site.edit(licence=None)
    assert await stated(site) == {}


async def test_correction_with_null_falls_back_to_the_file(site: TextSite) -> None:
    await site.upload(licensed_jpeg(), licence=OWN)
    result = await site.send("PATCH", "/photos/{}/upload", json={"licence": None})
    assert result["renditions_outdated"]
    assert await stated(site) == {"licence": CC_BY, "usage_terms": LICENSED["usage_terms"]}


async def test_terms_keep_a_licence_that_was_sent(site: TextSite) -> None:
    await site.upload(licensed_jpeg(), licence=OWN)
    await site.edit(usage_terms="Name the studio")
    assert await stated(site) == {"licence": OWN, "usage_terms": "Name the studio"}


async def test_new_file_inherits_the_licence_only_as_a_whole(site: TextSite) -> None:
    await site.upload(licensed_jpeg())
    await site.replace_file(jpeg())
    assert await stated(site) == {"licence": CC_BY, "usage_terms": LICENSED["usage_terms"]}
    await site.replace_file(licensed_jpeg(RESERVED))
    assert await stated(site) == RESERVED
    await site.replace_file(jpeg())
    assert await stated(site) == RESERVED


async def test_sent_terms_outlast_a_new_file(site: TextSite) -> None:
    await site.upload(**RESERVED)
    await site.replace_file(licensed_jpeg())
    assert await stated(site) == RESERVED


@pytest.mark.parametrize(
    ("fixed", "sent", "expected"),
    [({"licence": OWN}, {}, {"licence": OWN}), (RESERVED, {"licence": OWN}, {"licence": OWN})],
)
async def test_token_that_replaces_the_file_adds_no_second_licence(
    site: TextSite, fixed: dict[str, str], sent: dict[str, str], expected: dict[str, str]
) -> None:
    await site.upload(**sent)
    token = await site.operator.token("ada", **fixed)
    await replace(site, operator=token).replace_file(licensed_jpeg())
    assert await stated(site) == expected


@pytest.mark.parametrize("fixed", [RESERVED, {"licence": OWN}, {"licence": ""}])
async def test_token_that_fixes_one_field_sets_neither(
    site: TextSite, fixed: dict[str, str]
) -> None:
    token = await site.operator.token("ada", **fixed)
    forged = {"licence": CC_BY, "usage_terms": "Take it"}
    assert (await token.json("/session"))["fixed"] == ["licence", "usage_terms"]
    ignored = await upload_as(site, token, licensed_jpeg(), **forged, sidecar=json.dumps(LICENSED))
    assert ignored == set(forged)
    await site.edit(by=token, **forged)
    await site.send("PATCH", "/photos/{}/upload", by=token, json=forged)
    assert await stated(site) == {name: text for name, text in fixed.items() if text}


async def test_token_cannot_license_another_upload_through_the_sidecar(site: TextSite) -> None:
    await site.upload()
    token = await site.operator.token("ada", **RESERVED)
    result = await site.send("PATCH", "/photos/{}/upload", by=token, json={"sidecar": LICENSED})
    assert {each["field"] for each in result["ignored"]} == {f"sidecar.{name}" for name in LICENSED}
    assert await stated(site) == {}


@pytest.mark.parametrize(
    "text",
    ["CC BY", "javascript:go()", "//example.org", "https://", "https://a b", "http://a\u202eb"],
)
async def test_only_a_web_url_is_accepted(site: TextSite, text: str) -> None:
    body = {"licence": text}
    assert await upload_as(site, site.operator, jpeg(), **body) == {"licence"}
    await site.send("PATCH", "/photos/{}", 400, json=body)
    await site.send("PATCH", "/photos/{}", 400, json=body, headers={"Content-Type": MERGE_PATCH})
    await site.send("POST", "/uploads", 400, json=body)
    await site.send("POST", "/tokens", 400, json={"owner": "ada", "scopes": ["read"], **body})
    assert (await site.send("PATCH", "/photos/{}/upload", json=body))["changed"] == []


async def test_url_is_written_as_it_can_be_read_back(site: TextSite) -> None:
    await site.upload(licence=' HTTPS://example.org/señal?a=1&b="<2>" ')
    assert await stated(site) == {"licence": 'https://example.org/señal?a=1&b="<2>"'}
    assert await upload_as(site, site.operator, jpeg(), licence=OWN + "x" * 1000) == {"licence"}


@pytest.mark.parametrize("way", ["form", "token", "upload URL", "edit", "correction"])
async def test_licence_from_a_key_holds_no_photo(site: TextSite, way: str) -> None:
    sent = {"licence": OWN}
    caller = await site.operator.token("ada", **sent) if way == "token" else site.operator
    fields = sent if way == "form" else {}
    if way == "upload URL":
        fields = {"path": await upload_url(site, **sent)}
    await upload_as(site, caller, jpeg(), **fields)
    if way in ("edit", "correction"):
        await site.send("PATCH", "/photos/{}" if way == "edit" else "/photos/{}/upload", json=sent)
    await site.send("POST", "/photos/{}/reprocess", 202, json={})
    assert (await site.verdict(), await stated(site)) == ("passed", sent)


@pytest.mark.parametrize("way", ["form", "file", "edit", "correction"])
async def test_other_url_holds_the_photo(site: TextSite, way: str) -> None:
    token = await site.operator.token("ada")
    sent = {"licence": "https://pills.example/buy"}
    if way == "form":
        await upload_as(site, token, jpeg(), **sent)
    elif way == "file":
        await site.upload(licensed_jpeg(sent))
    else:
        await site.upload(licence=OWN)
        path = "/photos/{}" if way == "edit" else "/photos/{}/upload"
        await site.send("PATCH", path, by=token, run=False, json=sent)
    assert (await site.verdict(), await site.is_served()) == ("review", False)


async def test_other_checks_apply_to_a_licence_from_a_key(site: TextSite) -> None:
    await site.upload(licence="https://example.org/free-money")
    assert await site.verdict() == "review"


async def test_final_deletion_erases_the_licence(site: TextSite) -> None:
    await site.upload(licensed_jpeg(), licence=OWN)
    await mark_deleted(site.world.photos, site.id)
    stored = str(await site.world.photos.database["photos"].find_one({"_id": site.id}))
    assert OWN not in stored
    assert "creativecommons" not in stored
