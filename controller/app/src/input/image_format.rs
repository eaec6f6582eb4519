//! Tells from the name of an image's file that the installer will not write it. Only the content decides, so the result
//! is a warning.

/// The installer unpacks these.
const COMPRESSIONS: [&str; 4] = [".gz", ".xz", ".zst", ".zstd"];

/// Returns a warning if the URL names a file that is no raw or qcow2 disk. It does not quote the URL, which can be a secret.
#[must_use]
pub fn doubt(url: &str) -> Option<String> {
    let (_scheme, rest) = url.trim().split_once("://")?;
    let (_server, file) = rest.split(['?', '#']).next()?.rsplit_once('/')?;
    let file = file.to_ascii_lowercase();
    let unpacked = COMPRESSIONS.iter().find_map(|suffix| file.strip_suffix(suffix)).unwrap_or(&file);
    let (_stem, extension) = unpacked.rsplit_once('.')?;
    let advice = match extension {
        "tar" | "tgz" | "txz" | "tbz2" | "zip" | "7z" | "ova" | "box" => "an archive: unpack the disk from it",
        "bz2" | "lz4" | "lzma" => "a compression that the installer does not read: use xz, gzip or zstd",
        "iso" | "wim" | "squashfs" => "an installation medium: take the system's cloud image",
        "vmdk" | "vhd" | "vhdx" | "vdi" | "qed" => {
            "another hypervisor's disk: convert it with `qemu-img convert -O qcow2`"
        }
        _ => return None,
    };
    Some(format!("an image has to be a raw or qcow2 disk, and `.{extension}` is {advice}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_name_of_the_file_raises_a_doubt() {
        for file in ["os.tar.gz", "os.ISO", "os.vmdk?key=a/b.raw", "os.vhd.xz#x", "os.raw.bz2"] {
            assert!(doubt(&format!("https://images.example/{file}")).is_some(), "{file}");
        }
        for path in ["", "/os", "/os.qcow2", "/a.iso/os.raw.xz", "/os.img?from=os.iso"] {
            assert_eq!(doubt(&format!("https://images.zip{path}")), None, "{path}");
        }
    }
}
