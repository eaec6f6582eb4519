//! Tries the certificates and the connection for the command `check`, without changing a file or the site.
//!
//! Each result is a fault, or the reason why something was skipped, if it was.

use std::path::Path;

use tonic::transport::Identity;

use super::{
    certificate::Validity,
    connection::{Controller, read},
    fetch::Response,
};
use crate::Settings;

type Outcome = Result<Option<&'static str>, String>;

const PLAIN: Outcome = Ok(Some("the controller is reached without TLS"));

fn is_secured(settings: &Settings) -> bool {
    settings.controller.iter().any(|address| address.starts_with("https://"))
}

/// Whether the agent has yet to get its certificate with a token.
fn will_enrol(settings: &Settings) -> bool {
    let exists = |file: Option<&Path>| file.is_some_and(Path::exists);
    exists(settings.tls.token_file.as_deref()) && !exists(settings.tls.cert.as_deref())
}

/// Whether there is a CA for the controller's certificate.
pub(crate) fn check_ca(settings: &Settings) -> Outcome {
    if !is_secured(settings) {
        return PLAIN;
    }
    let path = settings.tls.ca.as_ref().ok_or("is not set, so no controller can be trusted")?;
    Validity::read(&read(path).map_err(|fault| fault.to_string())?).map(|_| None)
}

/// Whether the certificate can be read, the key belongs to it, and it names this DPU.
pub(crate) fn check_certificate(settings: &Settings) -> (Outcome, Outcome, Outcome) {
    const NONE: Outcome = Ok(Some("there is no certificate"));
    let controller = Controller::new(settings);
    let (Some(own), Some(path)) = (&controller.own, &settings.tls.cert) else {
        return (if is_secured(settings) { Ok(Some("is not set")) } else { PLAIN }, NONE, NONE);
    };
    let der = match own.der() {
        Err(_) if will_enrol(settings) => return (Ok(Some("the agent gets it with its token")), NONE, NONE),
        Err(why) => return (Err(format!("{}: {why}; enrol with `sitectl dpu token`", path.display())), NONE, NONE),
        Ok(der) => der,
    };
    let key = own.key().map_err(|error| format!("cannot be read: {error}")).and_then(|key| {
        let identity = Identity::from_pem(read(path).unwrap_or_default(), key);
        match (controller.settings.client(None), controller.settings.client(Some(identity))) {
            (Err(_), _) => Ok(Some("`tls.ca` or `controller` cannot be used")),
            (_, Err(_)) => Err("is not the key of `tls.cert`".to_owned()),
            _ => Ok(None),
        }
    });
    // Only the controller knows the pattern of the name, but each has the id as it is.
    let id = settings.machine_id.as_str().as_bytes();
    let is_named = der.windows(id.len()).any(|part| part == id);
    (Ok(None), key, if is_named { Ok(None) } else { Err("`tls.cert` is for another machine".to_owned()) })
}

/// Whether a controller responds, accepts this DPU and has a configuration for it.
pub(crate) async fn check_controller(settings: &Settings) -> Outcome {
    let mut controller = Controller::new(settings);
    // A running agent may be renewing the certificate, and finishes that itself.
    controller.own = None;
    let is_anonymous = will_enrol(settings);
    if is_anonymous {
        controller.settings.tls.cert = None;
    }
    match controller.fetch(&settings.machine_id, None).await {
        Response::Config(_) => Ok(None),
        Response::NotFound => Err("does not know this DPU, so the agent isolates the host".to_owned()),
        Response::Failed(failure) if failure.reachable && is_anonymous => {
            Ok(Some("it responds, but answers only once this DPU has enrolled"))
        }
        Response::Failed(failure) => {
            let advice = match advice(&failure.reason, is_secured(settings)) {
                "" if !failure.reachable && settings.rpc.vrf.is_none() && has_device("mgmt") => {
                    "; if the site is reached in the VRF mgmt, set `rpc.vrf`"
                }
                advice => advice,
            };
            Err(format!("{}{advice}", failure.reason))
        }
    }
}

fn has_device(name: &str) -> bool {
    Path::new("/sys/class/net").join(name).exists()
}

/// Whether the VRF of the controller exists.
pub(crate) fn check_vrf(settings: &Settings) -> Outcome {
    match &settings.rpc.vrf {
        None => Ok(Some("is not set")),
        Some(vrf) if has_device(vrf) => Ok(None),
        Some(vrf) => Err(format!("there is no device {vrf}")),
    }
}

/// What an installer can do about a connection that has failed for this reason.
fn advice(reason: &str, is_secured: bool) -> &'static str {
    let says = |words: &[&str]| words.iter().any(|word| reason.contains(word));
    match (says(&["broken pipe", "onnection reset", "h2 protocol error"]), is_secured) {
        _ if says(&["UnknownIssuer", "BadSignature"]) => {
            "; the CA of `tls.ca` did not sign the controller's certificate"
        }
        (true, true) => "; it may not trust the CA that signed `tls.cert`, or expect http://",
        (true, false) => "; it may expect https://",
        (false, _) => "",
    }
}

/// Whether the file of an enrolment has a token. Only the controller knows whether that is valid.
pub(crate) fn check_token(settings: &Settings) -> Outcome {
    let Some(path) = settings.tls.token_file.as_deref().filter(|_| will_enrol(settings)) else {
        return Ok(Some("there is no enrolment to do"));
    };
    let is_token = read(path).map_err(|fault| fault.to_string())?.trim_ascii().starts_with(b"enrol-");
    if is_token { Ok(None) } else { Err(format!("{} has no token of `sitectl dpu token`", path.display())) }
}
