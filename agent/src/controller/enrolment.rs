//! Gets this DPU's first certificate with a token from an operator. `site` calls it before each fetch.

use std::time::SystemTime;

use proto::{MachineId, forge::MachineCertificateRenewRequest};
use tonic::{Request, metadata::MetadataValue};

use super::connection::Controller;
use crate::state::remove;

impl Controller {
    /// Enrols, if there is a token and no valid certificate. One that `may_be_refused` counts as none: the controller may
    /// no longer trust its CA.
    pub(super) async fn enrol(&mut self, id: &MachineId, may_be_refused: bool) -> Result<(), String> {
        let (Some(path), Some(own)) = (&self.settings.tls.token_file, &mut self.own) else { return Ok(()) };
        if !path.exists() || (!may_be_refused && own.is_valid(SystemTime::now())) {
            return Ok(());
        }
        // The token can be used only once, so its certificate must not be lost.
        own.prepare().map_err(|error| format!("the certificate cannot be stored: {error}"))?;
        if !may_be_refused && own.is_valid(SystemTime::now()) {
            return Ok(());
        }
        let path = path.clone();
        let token = types::read_secret(&path, 1024).map_err(|error| format!("the token cannot be read: {error}"))?;
        let mut request = Request::new(MachineCertificateRenewRequest::default());
        for (key, bytes) in
            [(proto::ENROLMENT_TOKEN, token.as_bytes()), (proto::ENROLLING_MACHINE, id.as_str().as_bytes())]
        {
            let mut value = MetadataValue::from_bytes(bytes);
            value.set_sensitive(true);
            request.metadata_mut().insert_bin(key, value);
        }
        let client = self.settings.client(None).map_err(|fault| fault.to_string())?;
        self.obtain(client, request, None).await?;
        tracing::info!("this DPU has enrolled and has its certificate");
        // It may still be valid for other DPUs.
        if let Err(error) = remove(&path) {
            tracing::warn!("the token cannot be removed: {error}");
        }
        Ok(())
    }
}
