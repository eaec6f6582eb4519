//! What anybody may see of an image's URL. `access/viewer.rs` shows that viewers get no more.

use fleet::ImageUrl;

#[test]
fn only_the_server_and_a_files_name_are_shown() {
    for (url, shown) in [
        ("http://example.com:81/os.qcow2", "http://example.com:81/os.qcow2"),
        ("https://example.com/p/s3cret-token/o/os-24.04.raw", "https://example.com/***/os-24.04.raw"),
        ("https://s3cret-user@example.com/s3cret-token/os.img?s3cret#s3cret", "https://***@example.com/***/os.img?***"),
        ("https://example.com/share/s3cret-token", "https://example.com/***"),
        ("https://example.com/s3cret-token/", "https://example.com/***/"),
        ("https://example.com/os.raw;session=s3cret", "https://example.com/***"),
        ("https://example.com/s3cret-token%2Fos.raw", "https://example.com/***"),
    ] {
        for known in [url, &ImageUrl::masked(url), shown] {
            assert_eq!(ImageUrl::outline(known), shown);
        }
        assert_eq!(ImageUrl::parse(url).unwrap().redact(&format!("404 at {url}")), format!("404 at {shown}"));
        assert_eq!(ImageUrl::parse(shown).is_ok(), shown == url, "nothing is downloaded from {shown}");
    }
    let url = ImageUrl::parse("https://example.com/v1/s3cret-token/os.raw").unwrap();
    assert_eq!(url.redact("GET /v1/s3cret-token/os.raw: no s3cret-token in v1"), "GET /***/os.raw: no *** in v1");
}
