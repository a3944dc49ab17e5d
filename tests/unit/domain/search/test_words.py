"""Which queries find which texts, in every script."""

# ruff: noqa: RUF001

import unicodedata

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from photo_pipeline.domain.values.search.words import (
    count_words,
    has_word,
    index_words,
    split_words,
)


def finds(query, text):
    words, keys = split_words(query), index_words(text, 200)
    assert words
    return all(has_word(word, keys) for word in words)


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("Harbour_IMG-2041.jpg", ["harbour", "img", "2041", "jpg"]),
        ("DSC02041.JPG", ["dsc", "02041", "jpg"]),
        ("Été à Łódź, Ærø: Straße", ["ete", "a", "lodz", "aero", "strasse"]),
        ("Cafe\u0301 café CAFÉ", ["cafe"]),
        ("東京2026年IMG", ["東京", "2026", "年", "img"]),
        ("Москва Αθήνα", ["москва", "αθηνα"]),
        ("नमस्ते", ["नमस्ते"]),
        ("कमल कोमल कमला", ["कमल", "कोमल", "कमला"]),
        ("ขาว ข้าว", ["ขาว", "ข้าว"]),
        ("МОЙ мои\u0306 мои Київ ёж ды\u0301ши", ["мой", "мои", "київ", "еж", "дыши"]),
        ("שָׁלוֹם كَتَبَ", ["שלום", "كتب"]),
        ("Leucht\u00adturm", ["leuchtturm"]),
        ("-_.,!・。", []),
    ],
)
def test_words_of_a_query(text, words):
    assert split_words(text) == words


@pytest.mark.parametrize(
    ("text", "found", "not_found"),
    [
        ("น้ำตกเอราวัณที่กาญจนบุรี", "น้ำตก เอราวัณ กาญจนบุรี กาญ น้ำตกกาญจนบุรี", "ราว ทะเล"),
        ("ຕະຫຼາດເຊົ້າວຽງຈັນ", "ຕະຫຼາດ ວຽງຈັນ", "ທະເລ"),
        ("ផ្សារនៅភ្នំពេញ", "ភ្នំពេញ ផ្សារ", "សមុទ្រ"),
        ("上海外滩的夜景", "上海 外滩 滩 夜景 上海夜景", "海上 景夜"),
        ("北方的南京", "南京 北方", "北京"),
        ("東京タワーとスカート", "東京 タワー スカート すかーと ｽｶｰﾄ", "カート タート"),
        ("パンとスープとタルト", "パン スープ ぱん", "パスタ ハン"),
        ("黒猫のねこちゃん", "猫 ネコ", "猫黒"),
        ("서울에서 찍은 사진", "서울 사진", "부산"),
        ("पुराना किला", "किला", "केला काला"),
        ("ज़मीन और चाँद", "जमीन ज़मीन चांद", "जमान"),
        ("সুন্দর নদী ২০২৪", "নদী 2024", "নদে"),
        ("شروق الشمس بالإسكندرية", "شمس الشمس اسكندريه الاسكندرية", "قمر"),
        ("قمر ومدرسة", "القمر", "شمس"),
        ("لـبـنـان ٢٠١٩ ۱۴۰۲", "لبنان 2019 1402", "2020"),
        ("کتاب\u200cخانه ملی", "كتاب خانه کتابخانه ملي", "كتب"),
        ("dog beach city child horse", "dogs beaches cities children horses", "dots"),
        ("tomato bus movie women leaves", "tomatoes buses movies woman leaf", "man"),
        ("puppies cars", "puppy car", "carpets"),
        ("carpet new mar pari glas", "carpets", "cars news mars paris glass"),
    ],
)
@pytest.mark.parametrize("form", ["NFC", "NFD"])
def test_query_finds_text(text, found, not_found, form):
    text = unicodedata.normalize(form, text)
    assert [query for query in found.split() if not finds(query, text)] == []
    assert [query for query in not_found.split() if finds(query, text)] == []


LETTERS = "北海道東京の写真ねこカートパスタｶﾞน้ำตกทะเลภูก็الشمسةकिलाé1 \u200c-"


@pytest.mark.slow
@settings(derandomize=True, max_examples=150, deadline=None)
@given(st.text(LETTERS, max_size=40))
def test_every_text_finds_itself(text):
    keys = index_words(text, 200)
    assert all(word and has_word(word, keys) for word in split_words(text))


def test_limit_counts_words_not_keys():
    keys = index_words("北京大学的学生", 2)
    assert has_word("学", keys)
    assert not has_word("学生", keys)


def test_sentence_without_spaces_counts_as_one_word():
    assert count_words("พระอาทิตย์ตกที่ทะเล 2026") == 2
