// Follow the link "More photos" before the visitor reaches it. Without scripts, it is a plain link.
const observer = new IntersectionObserver(
  (entries) => entries.filter((entry) => entry.isIntersecting).forEach(({ target }) => loadMore(target)),
  { rootMargin: "1000px" },
);

async function loadMore(link) {
  observer.unobserve(link);
  const response = await fetch(link.href);
  if (!response.ok) return;
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  document.querySelector(".rows").append(...page.querySelector(".rows").children);
  link.replaceWith(page.querySelector(".more") ?? "");
  prepare();
}

function prepare() {
  for (const link of document.querySelectorAll(".more")) observer.observe(link);
  // A placeholder would show through a transparent picture.
  for (const image of document.querySelectorAll("img[style]")) {
    image.onload = () => image.style.removeProperty("background-image");
    if (image.complete) image.onload();
  }
}

prepare();
