"""The commands and code of the README, the start pages and the guides, run as printed."""

import io
import json
import re
import shutil
from collections.abc import AsyncIterator
from pathlib import Path
from zipfile import ZipFile

import jinja2
import pytest
from PIL import ExifTags, Image
from playwright.async_api import Page, Route, expect

from photo_pipeline.client import Client, RefusedError
from photo_pipeline.embedded.servers import EmbeddedServers
from support.browser import intercept, route_once
from support.exports import takeout_json, write_files
from support.guides import QUICKSTART, UNDERSTANDING, Reader, reading, reading_guides
from support.manual import PAGES, blocks, page, section
from support.node import esbuild
from support.notices import PHONE, notice
from support.ocr_model import ocr_model_folder
from support.paths import ROOT, SAMPLES
from support.servers.nginx import running_nginx
from support.servers.ports import own_ports
from support.servers.processes import Fleet, Space, new_space
from support.waiting import DEADLINE_S, until

CAT = SAMPLES / "cat-small.jpg"
USE_LEAKED_KEY = """
./photo-pipeline key example-shop --scope upload,read,operate --preset '*' --json |
  jq -r .key >data/keys/leaked.key
until [ "$(./api leaked /session | jq -r .name)" = example-shop ]; do sleep 0.2; done
./api leaked /tokens -d '{"owner": "example-ada", "scopes": ["read", "edit"]}' |
  jq -r .token >data/keys/token.key
URL=$(./api leaked /uploads -d '{}' | jq -r .url)
./api leaked /jobs -d '{"action": "delete", "photos": {"owner": "example-bob"},
  "begins_in_s": 3600}'
"""
USE_LEAKED_KEY_AGAIN = """
until [ "$(./api leaked /photos | jq -r .code)" = not_authenticated ]; do sleep 0.2; done
./api token /photos | jq -r .code
curl -sS -F file=@samples/cat-small.jpg "$URL" | jq -r .code
"""
FETCH_SIGNED_ORIGINAL = """
ID=$(./api website "/photos?filename=cat.jpg" | jq -r '.items[0].id')
./api website "/status/$ID?wait=45" -o /dev/null
SCRIPT="console.log((await import('./photos.mjs')).signUrl('/photos/$ID/original'))"
curl -sSf "$(env $SECRETS node -e "$SCRIPT")" | cmp - samples/cat-small.jpg
"""
ONLY_FIELDS_THAT_ARRIVE = """
declare const process: { env: Record<string, string> }; // the project has no types of Node.js
declare const photo: import("./visitor-api.d.ts").components["schemas"]["VisitorPhoto"];
// @ts-expect-error
photo.created_at;
"""


@pytest.fixture(scope="module")
def space(servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory) -> Space:
    return new_space(servers, tmp_path_factory.mktemp("service"))


@pytest.fixture(scope="module")
async def fleet(space: Space, tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Fleet]:
    """Run the workers for all pages, and load the samples as ``make run`` does."""
    async with Fleet(space, default_gate=True) as fleet:
        models = UNDERSTANDING | {"PHOTO_OCR_MODEL": str(ocr_model_folder())}
        await fleet.start("workers,search,reconcile", environment=models)
        async with reading(fleet, tmp_path_factory.mktemp("samples")) as reader:
            await reader.run("photo-pipeline submit samples")

            async def has_text_model() -> bool:
                async with fleet.http.get(f"{reader.url}/photos?about=a+cat") as response:
                    return response.ok

            await until(has_text_model)
        yield fleet


@pytest.fixture
async def newcomer(fleet: Fleet, tmp_path: Path) -> AsyncIterator[Reader]:
    """A reader whose service has no keys."""
    async with reading(fleet, tmp_path) as reader:
        yield reader


@pytest.fixture
async def reader(fleet: Fleet, tmp_path: Path) -> AsyncIterator[Reader]:
    async with reading_guides(fleet, tmp_path) as reader:
        yield reader


def size(path: Path) -> tuple[int, int]:
    with Image.open(path) as image:
        return image.size


def with_locked_generator(guide: str) -> str:
    generator = ROOT / "tests/typescript/node_modules/.bin/openapi-typescript"
    return guide.replace("npx --yes openapi-typescript@7", str(generator))


async def test_search(reader: Reader) -> None:
    """It comes first, because other pages add photos that its searches would find."""
    output = await reader.follow(page("guides/search"))
    assert output.endswith("1 done, 0 failed, 0 skipped, 0 left\n")


def write_servers_env(reader: Reader, space: Space) -> None:
    """Write the file in which ``make run`` names its servers."""
    servers = {**space.environment, "PHOTO_URL": reader.url, "PHOTO_UNDERSTANDING": "off"}
    lines = "".join(f"export {name}='{value}'\n" for name, value in servers.items())
    write_files(reader.folder, {"data/servers.env": lines})


def in_background(text: str) -> str:
    """Let the last command of *text* run in the background, with its process id in ``PID``."""
    commands = blocks("sh", text)[-1]
    return text.replace(commands, f"{commands.rstrip()} &\nPID=$!\n")


async def test_readme(newcomer: Reader, space: Space) -> None:
    """tests/unit/docs/test_readme.py compares the other commands with the manual's."""
    readme = PAGES["README.md"]
    _, stage, *_ = section(readme, "The pipeline").split("\n### ")
    write_servers_env(newcomer, space)
    newcomer.forks = False
    await newcomer.follow(readme.partition("\n## Limits\n")[0])

    async def has_resize_workers(count: int) -> bool:
        stages = (await newcomer.get("/queues"))["stages"]
        return any((each["stage"], each["consumers"]) == ("resize", count) for each in stages)

    await newcomer.follow(in_background(stage))
    await until(lambda: has_resize_workers(2))
    await newcomer.run("kill $PID")
    await until(lambda: has_resize_workers(1))


async def test_quickstart(newcomer: Reader, space: Space, tmp_path: Path) -> None:
    listener = section(QUICKSTART, "Listen to `processed_images`")
    before, after = QUICKSTART.split(listener)
    listener = listener.replace('"processed_images"', f'"{space.prefix}processed_images"')
    write_servers_env(newcomer, space)
    newcomer.forks = False  # one page runs the installed program
    newcomer.variables["PYTHONUNBUFFERED"] = "1"  # as in a terminal
    await newcomer.follow(before)

    await newcomer.follow(in_background(listener))
    await until(lambda: "listening\n" in newcomer.printed())
    (outcome,) = re.findall(r"such as `(.+?)`", listener)
    _, filename = outcome.split()
    await newcomer.run(f"curl -sS -F file=@samples/{filename} {newcomer.url}/upload/")
    await until(lambda: outcome in newcomer.printed())
    assert "PHOTO_STORAGE_URL" not in newcomer.variables, "Compose would pass it to its containers"

    retry = section(QUICKSTART, "Watch a retry")  # test_quickstart_retry.py has its own workers
    await newcomer.follow(after.replace(retry, ""))
    assert (await newcomer.get("/session"))["trash_s"] == 30 * 24 * 3600
    assert size(tmp_path / "watermarked.jpg") == (600, 400)
    assert size(tmp_path / "small.webp") == (480, 320)
    assert size(tmp_path / "finished/mountains-orientation-3-card.jpg") == (400, 300)
    assert (tmp_path / "original.jpg").read_bytes() == (SAMPLES / "coffee-gps.jpg").read_bytes()


async def test_public_site(reader: Reader, page: Page, tmp_path: Path) -> None:
    (tmp_path / "node_modules").symlink_to(ROOT / "node_modules")
    await reader.follow(with_locked_generator(PAGES["docs/guides/public-site.md"]))
    await page.goto(reader.site)
    await expect(page.locator("img")).to_have_count(2)
    await page.goto(f"{reader.site}/topics/landscape")
    await page.get_by_alt_text("Mountain path").click()
    async with page.expect_download() as started:
        await page.get_by_role("link", name="Download").click()
    assert (await started.value).suggested_filename == "Mountain path.jpg"
    for link in ("Aitzol Berasategi", "mountain"):
        await page.get_by_role("link", name=link, exact=True).click()
        await page.wait_for_url(re.compile("/users/|/topics/"))
        await expect(page.locator("img")).to_have_count(1)
        await page.locator("img").evaluate("image => image.decode()")
        await page.get_by_alt_text("Mountain path").click()
    await reader.run("""./api website "/photos/$ID" -X PATCH --json '{"private": true}'""")
    assert (await page.reload()).status == 404
    assert (await page.goto(f"{reader.site}/?cursor=nonsense")).status == 400

    write_files(tmp_path, {"fields.ts": ONLY_FIELDS_THAT_ARRIVE})
    await reader.run("node_modules/.bin/tsc --noEmit --strict --target esnext pages.ts fields.ts")


async def test_build_an_app(reader: Reader, page: Page, tmp_path: Path) -> None:
    await reader.follow(PAGES["docs/guides/build-an-app.md"])
    streams = []
    page.on("websocket", lambda stream: streams.append(stream.url))
    await page.goto(reader.site)
    astronaut = (SAMPLES / "astronaut.jpg").read_bytes()
    names = [f"{number}.jpg" for number in range(7)] + ["astronaut.jpg"]
    files = [{"name": name, "mimeType": "image/jpeg", "buffer": astronaut} for name in names]
    await page.locator("input").set_input_files(files)
    for name in names:
        picture = page.locator("li", has_text=f"{name}: done").first.locator("img")
        await expect(picture).not_to_have_js_property("naturalWidth", 0, timeout=DEADLINE_S * 1000)
    assert len(streams) == 1

    def webhook_arrived() -> bool:
        return "photo.done example-ada astronaut.jpg\n" in reader.printed()

    await until(webhook_arrived)
    async with reader.fleet.http.post(f"{reader.site}/webhook", data="{}") as response:
        assert response.status == 401

    advert = tmp_path / "advert.png"
    notice("Bakery", PHONE).convert("RGB").save(advert)
    for preset in ("listing", "avatar", "document"):
        await page.locator("select").select_option(preset)
        await page.locator("input").set_input_files([])
        await page.locator("input").set_input_files(advert)
        await expect(page.locator("body")).to_contain_text(
            f"advert.png: done (this {preset} is not public)", timeout=DEADLINE_S * 1000
        )
    site = Client(reader.url, reader.variables["PHOTO_API_KEY"])
    document, avatar, listing, public = (await site.search(owner="example-ada", limit=4)).items
    for held in (avatar, listing):
        assert (await site.status(held.id)).moderation.reason == "text found: phone"
    visitor = Client(reader.url, (tmp_path / "data/keys/visitor.key").read_text().strip())
    ids = [document.id, avatar.id, listing.id, public.id]
    assert [photo.id for photo in (await visitor.search_as_visitor(id=ids)).items] == [public.id]
    for path, status in [
        (f"{document.id}/640", 403),
        (f"{public.id}/640", 403),
        (f"{public.id}/640-watermarked", 200),
    ]:
        async with reader.fleet.http.get(f"{reader.url}/photos/{path}") as response:
            assert response.status == status, path


@pytest.mark.usefixtures("same_utc_day")
async def test_javascript(reader: Reader, page: Page, tmp_path: Path) -> None:
    (tmp_path / "node_modules").symlink_to(ROOT / "node_modules")
    setup = section(PAGES["docs/guides/build-an-app.md"], "Configure webhooks")
    guide = PAGES["docs/guides/javascript.md"].replace('"example-ada"', "4711")
    await reader.follow(setup + with_locked_generator(guide))
    assert '"/tokens": {' in (tmp_path / "photo-api.d.ts").read_text()
    await reader.run(FETCH_SIGNED_ORIGINAL)
    client, requests = Client(reader.url, reader.variables["PHOTO_API_KEY"]), []
    page.on("request", lambda request: requests.append(f"{request.method} {request.url}"))
    await page.goto(reader.site)

    async def upload(file: Path) -> str:
        """Return what the page says about *file*."""
        requests.clear()
        item = page.locator("li").nth(await page.locator("li").count())
        await page.locator("input").set_input_files(file)
        await expect(item).to_be_visible(timeout=DEADLINE_S * 1000)
        await expect(page.locator("input")).to_be_enabled()
        return (await item.inner_text()).removeprefix(f"{file.name}: ")

    await client.set_owner("4711", max_per_day=2)
    outage = {"status": 503, "headers": {"Access-Control-Allow-Origin": "*"}}
    await route_once(page, re.compile("/tus/."), lambda route: route.fulfill(**outage))  # HEAD
    await route_once(page, re.compile("/tus/."), lambda route: route.abort())  # the first PATCH
    photo = await client.wait(await upload(CAT))
    assert (photo.status, photo.owner, photo.creator) == ("done", "4711", "Ada Lovelace")
    assert requests.count(f"POST {reader.url}/tus/") == 1
    await page.unroute_all()  # while a route exists, Playwright responds to CORS preflights itself

    await page.evaluate("() => { const later = Date.now() + 31 * 60_000; Date.now = () => later }")
    assert await upload(CAT) != photo.id
    assert f"POST {reader.site}/token" in requests
    assert "limit" in await upload(CAT)
    assert requests == [f"POST {reader.url}/tus/"]

    def webhook_arrived() -> bool:
        return f"photo.done {photo.id}\n" in reader.printed()

    await until(webhook_arrived)
    async with reader.fleet.http.post(f"{reader.site}/webhook", data="{}") as response:
        assert response.status == 400

    (tmp_path / "photos.json").write_text(json.dumps(await reader.get(f"/photos?id={photo.id}")))
    (tmp_path / "next.mjs").write_text("""
        import list from "./photos.json" with { type: "json" };
        import loader from "./photo-loader.mjs";
        import { photoProps } from "./photo-props.mjs";
        const images = [[16, 9], undefined].map((ratio) => photoProps(list.items[0], ratio));
        const urls = images.map(({ src }) => loader({ src, width: 384 }));
        console.log(JSON.stringify(images.map((props, n) => [props, urls[n]])));
    """)
    images = await reader.run("NEXT_PUBLIC_PHOTO_URL=$PHOTO_URL node next.mjs")
    for props, url in json.loads(images):
        assert props["blurDataURL"] == photo.placeholder
        assert url.endswith(f"?v={photo.picture_version}")

        async def final_picture(url: str = url) -> bytes | None:
            async with reader.fleet.http.get(url, allow_redirects=False) as response:
                assert response.status == 200
                is_final = "no-store" not in response.headers["Cache-Control"]
                return await response.read() if is_final else None

        width, height = Image.open(io.BytesIO(await until(final_picture))).size
        assert (width, height) == (384, pytest.approx(props["height"] * 384 / 640, abs=1))


async def test_uppy_xhr_options(newcomer: Reader, page: Page) -> None:
    (snippet,) = re.findall(r"```js\n(uppy.*?)```", PAGES["docs/reference/uploads.md"], re.DOTALL)
    script = f"""
        import Uppy from "@uppy/core";
        import XHRUpload from "@uppy/xhr-upload";
        const uppy = new Uppy();
        {snippet.replace("http://localhost:8000", "")}
        window.send = async (bytes) => {{
          uppy.addFile({{ name: "xhr.jpg", data: new Blob([Uint8Array.from(bytes)]) }});
          const {{ successful, failed }} = await uppy.upload();
          uppy.clear();
          return successful[0]?.response.body.id ?? failed[0].error;
        }};
    """
    await page.goto(f"{newcomer.url}/healthz")
    await page.evaluate(esbuild("--bundle", stdin=script))
    responses = []

    async def lose_first_response(route: Route) -> None:
        response = await route.fetch()
        responses.append(await response.json())
        await (route.abort() if len(responses) == 1 else route.fulfill(response=response))

    await intercept(page, "**/upload/", lose_first_response)
    photo_id = await page.evaluate("bytes => send(bytes)", list(CAT.read_bytes()))
    assert [each["id"] for each in responses] == [photo_id, photo_id]
    message = await page.evaluate("send([1, 2, 3])")
    assert [each["detail"] for each in responses[2:]] == [message]


async def test_responsive_images(reader: Reader, page: Page, tmp_path: Path) -> None:
    await reader.follow(PAGES["docs/guides/responsive-images.md"])
    async with page.expect_response(f"**/{reader.variables['ID']}/w480?*") as picture:
        await page.goto((tmp_path / "gallery.html").as_uri())
    assert (await picture.value).headers["content-type"] == "image/avif"
    await expect(page.locator("img").first).to_have_js_property("naturalWidth", 480)
    await page.screenshot(path=tmp_path / "gallery.png")

    (template,) = blocks("html", PAGES["docs/guides/responsive-images.md"])
    photo = await Client(reader.url, reader.variables["PHOTO_API_KEY"]).wait(reader.variables["ID"])
    html = jinja2.Template(template, autoescape=True).render(photo=photo, service_url=reader.url)
    (tmp_path / "crop.html").write_text(html)
    await page.set_viewport_size({"width": 400, "height": 800})
    await page.goto((tmp_path / "crop.html").as_uri())
    await expect(page.locator("img")).to_have_js_property("naturalHeight", 640)
    await expect(page.locator("img")).to_have_attribute("alt", "")


async def test_photographers(reader: Reader, page: Page, tmp_path: Path) -> None:
    guide = PAGES["docs/guides/photographers.md"]
    before_closing, _, _ = guide.partition("The link needs no key.")
    await reader.follow(before_closing)
    await page.goto((tmp_path / "proofs.html").as_uri(), timeout=DEADLINE_S * 1000)
    proofs = "[...document.images].map((image) => [image.alt, image.naturalWidth > 0])"
    assert await page.evaluate(proofs) == [[f"Smith-{number}.jpg", True] for number in (1, 2, 10)]
    for proof in json.loads((tmp_path / "proofs.json").read_text())["items"]:
        large = [each for each in proof["renditions"] if max(each["width"], each["height"]) > 640]
        assert all(each["name"].endswith("-watermarked") for each in large)
    async with page.expect_download(timeout=DEADLINE_S * 1000) as started:
        await page.evaluate("(url) => { location.href = url; }", reader.variables["LINK"])
    download = await started.value
    assert download.suggested_filename == "Smith wedding.zip"
    assert (await download.path()).read_bytes() == (tmp_path / "wedding.zip").read_bytes()
    with ZipFile(tmp_path / "wedding.zip") as files:
        assert sorted(files.namelist()) == ["Smith-1.jpg", "Smith-2.jpg"]
        delivered = Image.open(files.open("Smith-2.jpg"))
        assert delivered.tobytes() == Image.open(tmp_path / "export/Smith-2.jpg").tobytes()
        assert ExifTags.IFD.GPSInfo not in delivered.getexif()
    (replaced,) = (await reader.get("/photos?filename=Smith-10.jpg"))["items"]
    assert (replaced["width"], replaced["private"]) == (512, True)

    await reader.follow(guide.removeprefix(before_closing))
    assert (await reader.get("/presets"))["max_upload_bytes"] == 300 * 2**20
    assert "PHOTO_OWNER_MAX_PER_DAY=5000" in (tmp_path / "data/site/settings.env").read_text()
    photo = await reader.get(f"/status/{reader.variables['RUNNER']}?wait=45")
    assert max(each["width"] for each in photo["renditions"]) == 3840
    public = [each["name"] for each in photo["renditions"] if not each.get("reserved")]
    assert public == [f"{side}-watermarked" for side in (3840, 2048, 1280, 640)]


async def test_watermarks(reader: Reader, tmp_path: Path) -> None:
    await reader.follow(page("guides/watermarks"))
    clean, branded = (
        tmp_path / f"branded/rocket-adobe-rgb-{name}.jpg" for name in ("1280", "1280-watermarked")
    )
    assert clean.read_bytes() != branded.read_bytes()
    photo = await reader.get(f"/status/{reader.variables['ID']}")
    assert photo["facts"]["watermark"]["text"] is None, "the logo has replaced the name"


async def test_moderation(reader: Reader) -> None:
    await reader.follow(page("guides/moderation"))
    photo = await reader.get(f"/status/{reader.variables['ID']}")
    assert (photo["status"], photo["moderation"]["verdict"]) == ("done", "rejected")


async def test_blurring(reader: Reader) -> None:
    await reader.follow(page("guides/blurring"))
    photo = await reader.get(f"/status/{reader.variables['ID']}?wait=60")
    assert (photo["status"], photo["public"]) == ("done", True)


async def test_text_in_pictures(reader: Reader) -> None:
    await reader.follow(page("guides/text-in-pictures"))


async def test_import_a_library(reader: Reader, tmp_path: Path) -> None:
    year = "Takeout/Google Photos/Photos from 2019"
    trashed = "Takeout/Google Photos/Bin/IMG_7.jpg"
    photos = (f"{year}/IMG_1.jpg", f"{year}/IMG_1-edited.jpg", trashed)
    unknown_file = CAT.read_bytes() + b"\0"  # another guide has rejected the sample on this site
    write_files(tmp_path, dict.fromkeys(photos, unknown_file))
    sidecars = {
        f"{photos[0]}.json": takeout_json("A cat"),
        f"{trashed}.json": takeout_json(trashed=True),
    }
    write_files(tmp_path, sidecars)
    await reader.follow(page("guides/import-a-library"))
    lines = [json.loads(line) for line in (tmp_path / "import.jsonl").read_text().splitlines()]
    assert len({line["id"] for line in lines}) == 12
    photo = await reader.get(f"/status/{lines[-1]['id']}")
    assert (photo["title"], photo["metadata"]) == ("Deep field", {"old_id": "7"})
    assert photo["keywords"] == ["space", "Hubble"]
    hidden_id = next(line["id"] for line in lines if line["source"].endswith("astronaut.jpg"))
    assert (await reader.get(f"/status/{hidden_id}"))["private"]

    in_http, in_server = blocks("nginx", page("guides/import-a-library"))
    in_http = in_http.replace("old-urls.map", f"{tmp_path}/old-urls.map")
    in_server = in_server.replace("https://photos.example.com", reader.url)
    await reader.get(f"/status/{photo['id']}?wait=60")
    async with running_nginx(tmp_path / "nginx", port := next(own_ports()), in_server, in_http):
        old_url = f"https://127.0.0.1:{port}/uploads/galaxies.webp"
        async with reader.fleet.http.get(old_url, ssl=False) as response:
            assert (response.status, response.url.parts[2]) == (200, photo["id"])


async def test_deletion(reader: Reader) -> None:
    before, drafts = page("guides/deletion").split("## Remove abandoned uploads")
    await reader.follow(before)
    erased = await reader.get(f"/status/{reader.variables['ID']}")
    assert (erased["status"], erased["filename"], erased["owner"]) == ("deleted", "", None)
    (restored,) = (await reader.get("/photos?owner=example-dora"))["items"]

    async def is_deleted(photo_id: str) -> bool:
        return (await reader.get(f"/status/{photo_id}"))["status"] == "deleted"

    upload, _, clean_up = blocks("sh", drafts)
    await reader.run(upload)
    abandoned = reader.variables["ID"]
    await reader.follow(drafts)
    assert not await is_deleted(abandoned), "it is still too new"
    await reader.run(clean_up.replace("2 days ago", "today"))
    assert await is_deleted(abandoned)
    assert not await is_deleted(reader.variables["ID"])
    assert not await is_deleted(restored["id"])


async def test_handle_incidents(servers: EmbeddedServers, tmp_path: Path) -> None:
    """It has a library of its own, because it takes down every copy of a sample."""
    folder = tmp_path / "reader"
    folder.mkdir()
    incidents, leak = page("guides/handle-incidents").split("## A leaked key")
    fleet = Fleet(new_space(servers, tmp_path), default_gate=True)
    async with fleet, reading_guides(fleet, folder) as reader:
        await fleet.start("workers,reconcile")
        await reader.follow(incidents)
        await reader.run(USE_LEAKED_KEY)
        assert await reader.follow(leak) == '["delete","stopped"]\n'
        codes = await reader.run(USE_LEAKED_KEY_AGAIN)
        assert codes.split() == ["not_authenticated", "unknown_upload_address"]
        assert (folder / "appealed.jpg").read_bytes() == CAT.read_bytes()

        # The guide shows no output for the commands that have these effects.
        new_key = (folder / "data/keys/example-shop-2.key").read_text().strip()
        site, moderator = (
            Client(reader.url, (folder / f"data/keys/{name}.key").read_text().strip())
            for name in ("website", "moderator")  # the other guides still need these keys
        )
        session = await Client(reader.url, new_key).call("GET", "session")
        assert session["name"] == "example-shop-2"
        assert (await moderator.call("GET", "known"))["items"] == []
        assert [each async for each in moderator.review_queue()] == []
        jobs = (await site.call("GET", "jobs"))["items"]
        assert [job["state"] for job in jobs if job["begins_at"]] == ["stopped"]
        remaining = [reader.variables[name] for name in ("COFFEE", "COPY")]
        assert [each.id async for each in site.photos()] == remaining
        bob = Client(reader.url, (await site.create_token("example-bob")).token)
        await bob.upload(CAT)  # the ban is lifted
        await site.set_owner("example-bob", max_per_day=0)
        with pytest.raises(RefusedError, match="token is not valid"):
            await bob.upload(CAT)


async def test_private_photos(reader: Reader) -> None:
    await reader.follow(page("guides/private-photos"))
    assert (reader.folder / "data/keys").stat().st_mode & 0o077 == 0

    # The same jobs through the client.
    client = Client(reader.url, reader.variables["PHOTO_API_KEY"])
    for start_job, public_count in ((client.unhide_all, 2), (client.hide_all, 0)):
        job = await client.wait_for_job((await start_job(owner="example-lena", confirm=True)).id)
        assert (job.state, job.failed) == ("done", 0)
        assert len((await client.search(owner="example-lena", public=True)).items) == public_count


async def test_troubleshooting(reader: Reader, space: Space) -> None:
    write_servers_env(reader, space)
    output = await reader.follow(page("start/troubleshooting"))
    assert "RabbitMQ" in output
    assert '{"stage":"resize","ready":0,"consumers":1,"paused":false}' in output


@pytest.mark.long
async def test_installation(newcomer: Reader, tmp_path: Path) -> None:
    shutil.copytree(ROOT / "src", tmp_path / "src")
    shutil.copytree(ROOT / "deploy/client", tmp_path / "deploy/client")
    for name in ("pyproject.toml", "README.md", "LICENSE"):
        shutil.copy(ROOT / name, tmp_path)
    del newcomer.variables["PHOTO_HTTP_PORT"]
    newcomer.forks = False
    assert "3 photos: 3 done" in await newcomer.follow(page("start/install"))
    await newcomer.follow(section(page("reference/python-client"), "Installation"))
    assert list(tmp_path.glob("build/photo_pipeline-*.whl"))
