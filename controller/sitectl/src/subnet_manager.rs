//! `sitectl ib manager`.

use proto::site::{GetFabricRequest, SubnetManager, SubnetManagerRef};

use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, table},
    question::{Consent, ask},
};

#[derive(clap::Subcommand)]
pub(crate) enum ManagerCommand {
    /// Lists the subnet managers, and whether each has an agent
    List,
    /// Forgets a subnet manager that is gone for good, so that released hosts no longer wait for its agent
    Delete {
        /// GUID of its port
        guid: String,
        #[command(flatten)]
        consent: Consent,
    },
}

pub(crate) async fn run(
    command: ManagerCommand,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    let failure = controller.failure();
    match command {
        ManagerCommand::List => {
            let fabric = controller.site.get_fabric(GetFabricRequest::default()).await.map_err(failure)?.into_inner();
            format.answer(&fabric.managers, |managers| list(managers))
        }
        ManagerCommand::Delete { guid, consent } => {
            if consent.is_needed() {
                let warning = format!("If {guid} returns with its old partitions, it joins tenants");
                ask(&mut controller, warning, &guid).await?;
            }
            controller.site.delete_subnet_manager(SubnetManagerRef { guid: guid.clone() }).await.map_err(failure)?;
            format.answer(&serde_json::json!({}), |_| format!("subnet manager {guid} is forgotten"))
        }
    }
}

pub(crate) fn list(managers: &[SubnetManager]) -> String {
    let row = |manager: &SubnetManager| {
        let SubnetManager { guid, lid, state, agent, host } = manager.clone();
        let lid = if lid == 0 { String::new() } else { lid.to_string() };
        [guid, lid, state, agent, host]
    };
    let heads = ["SUBNET MANAGER", "LID", "STATE", "AGENT", "HOST"];
    table(heads, managers.iter().map(row).collect(), "no agent lists the subnet managers")
}
