//! Sends commands to the TPM, and clears it.

use std::{fmt, fs, io};

use proto::hardware::{TpmClearing, TpmFault};
use tpm2_protocol::{
    TpmMarshal, TpmWriter,
    basic::TpmHandle,
    data::{TpmSt, TpmsAuthCommand},
    frame::{
        TpmClearCommand, TpmClearResponse, TpmFlushContextCommand, TpmFlushContextResponse, TpmFrame, TpmResponse,
        TpmUnmarshalBody, tpm_marshal_command,
    },
};

use crate::machine::{Channel, Machine, RUN};

const MAX_FRAME_BYTES: usize = 4_096;
pub(super) const PASSWORD: TpmHandle = TpmHandle::new(0x4000_0009);
const LOCKOUT: TpmHandle = TpmHandle::new(0x4000_000a);
/// YIELDED, TESTING and RETRY.
const BUSY: [u32; 3] = [0x908, 0x90a, 0x922];
/// A wrong password of the first session, without and with a count against it; the lockout; a disabled command or hierarchy.
const LOCKED: [u32; 6] = [0x9a2, 0x98e, 0xa8e, 0x921, 0x120, 0x185];
const MAX_TRIES: usize = 30;

/// Why the TPM has not done something.
#[derive(Debug)]
pub(crate) enum TpmError {
    Absent,
    /// It has refused a command with a response code.
    Refused(String, u32),
    /// A wrong lockout password blocks that hierarchy for a day, so it is tried once in a boot.
    StillLocked,
    Other(String),
}

impl TpmError {
    pub(super) fn is_locked(&self) -> bool {
        matches!(self, Self::StillLocked) || matches!(self, Self::Refused(_, code) if LOCKED.contains(code))
    }

    /// As the controller is told.
    pub(crate) fn fault(&self) -> TpmFault {
        let kind = match self {
            Self::Absent => "absent",
            _ if self.is_locked() => "locked",
            _ => "unsupported",
        };
        TpmFault { kind: kind.to_owned(), detail: self.to_string() }
    }
}

impl fmt::Display for TpmError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Absent => f.write_str("the kernel shows no TPM 2.0: turn it on in the BIOS"),
            Self::Refused(command, code) => write!(f, "the TPM has refused {command} with {code:#x}"),
            Self::StillLocked => f.write_str("the TPM has refused to be cleared earlier in this boot"),
            Self::Other(text) => write!(f, "the TPM cannot be used: {text}"),
        }
    }
}

impl From<io::Error> for TpmError {
    fn from(error: io::Error) -> Self {
        Self::Other(error.to_string())
    }
}

impl From<tpm2_protocol::TpmError> for TpmError {
    fn from(error: tpm2_protocol::TpmError) -> Self {
        Self::Other(error.to_string())
    }
}

/// An open TPM. What it has loaded is flushed with it.
pub(crate) struct Tpm {
    machine: Machine,
    channel: Box<dyn Channel>,
    pub(super) loaded: Vec<TpmHandle>,
}

impl Tpm {
    pub(crate) fn open(machine: &Machine) -> Result<Self, TpmError> {
        match machine.open("tpmrm0") {
            Ok(channel) => Ok(Self { machine: machine.clone(), channel, loaded: Vec::new() }),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Err(TpmError::Absent),
            Err(error) => Err(error.into()),
        }
    }

    /// Sends a command with a session for each handle that needs one.
    pub(super) fn send<R: TpmUnmarshalBody>(
        &mut self,
        command: &impl TpmFrame,
        sessions: &[TpmHandle],
    ) -> Result<R, TpmError> {
        let tag = if sessions.is_empty() { TpmSt::NoSessions } else { TpmSt::Sessions };
        let sessions: Vec<_> =
            sessions.iter().map(|session| TpmsAuthCommand { session_handle: *session, ..Default::default() }).collect();
        let mut buffer = [0; MAX_FRAME_BYTES];
        let mut request = TpmWriter::new(&mut buffer);
        tpm_marshal_command(command, tag, &sessions, &mut request)?;
        let mut code = 0;
        for _ in 0..MAX_TRIES {
            self.channel.write_all(request.as_bytes())?;
            let bytes = self.response()?;
            // A maker's own codes are none that the library knows.
            code = number_at(&bytes, 6).unwrap_or(u32::MAX);
            if code == 0 {
                return Ok(TpmResponse::cast(&bytes)?.unmarshal()?);
            } else if !BUSY.contains(&code) {
                break;
            }
            self.machine.pause(1);
        }
        Err(TpmError::Refused(format!("{:?}", command.cc()), code))
    }

    fn response(&mut self) -> io::Result<Vec<u8>> {
        let (mut bytes, mut buffer) = (Vec::new(), [0; MAX_FRAME_BYTES]);
        while number_at(&bytes, 2).is_none_or(|size| bytes.len() < MAX_FRAME_BYTES.min(size as usize)) {
            let count = self.channel.read(&mut buffer)?;
            bytes.extend(buffer.get(..count).filter(|read| !read.is_empty()).ok_or(io::ErrorKind::UnexpectedEof)?);
        }
        Ok(bytes)
    }

    /// Removes all keys, data and passwords that an owner has left. The endorsement key stays.
    pub(super) fn clear(&mut self) -> Result<(), TpmError> {
        let refused = self.machine.path(RUN).join("tpm-clear-refused");
        if refused.exists() {
            return Err(TpmError::StillLocked);
        }
        let cleared = self.send::<TpmClearResponse>(&TpmClearCommand { handles: [LOCKOUT] }, &[PASSWORD]);
        if cleared.as_ref().is_err_and(TpmError::is_locked) {
            fs::write(refused, "")?;
        }
        cleared.map(drop)
    }
}

impl Drop for Tpm {
    fn drop(&mut self) {
        for flush_handle in std::mem::take(&mut self.loaded) {
            // A session is gone once it was used.
            self.send::<TpmFlushContextResponse>(&TpmFlushContextCommand { handles: [], flush_handle }, &[]).ok();
        }
    }
}

/// Clears the host's TPM, if it has one.
pub(crate) fn clear(machine: &Machine) -> TpmClearing {
    let (result, error) = match Tpm::open(machine).and_then(|mut tpm| tpm.clear()) {
        Ok(()) => ("cleared", String::new()),
        Err(TpmError::Absent) => ("absent", String::new()),
        Err(error) => ("locked", error.to_string()),
    };
    machine.log(format_args!("the TPM is {result} {error}"));
    TpmClearing { result: result.to_owned(), error }
}

/// A structure as the TPM has it.
pub(super) fn marshalled(structure: &impl TpmMarshal) -> Result<Vec<u8>, TpmError> {
    let mut buffer = [0; MAX_FRAME_BYTES];
    let mut writer = TpmWriter::new(&mut buffer);
    structure.marshal(&mut writer)?;
    Ok(writer.as_bytes().to_vec())
}

fn number_at(bytes: &[u8], at: usize) -> Option<u32> {
    bytes.get(at..)?.first_chunk().copied().map(u32::from_be_bytes)
}
