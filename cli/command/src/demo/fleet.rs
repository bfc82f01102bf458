//! The fleet of a demonstration: founded, joined by further nodes, one of them killed if wanted.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use skein_ledger::migration::HistoryItem;
use skein_ledger::migration::history::HistoryEvent;
use skein_ledger::{Phase, Standing};
use skein_model::ids::NodeId;
use skein_protocol::api::{FleetView, MigrationRow, NodeRow};

use super::files::Layout;
use super::node::{self, Joining, Node, detail};
use crate::args::{Connection, DemoArgs, FleetInit};
use crate::client::{Client, Names};
use crate::commands::{fleet, wait};
use crate::output::{self, Table, note};
use crate::progress::now_millis;

/// Nodes that have joined are members within this time; an election may be under way.
const JOIN_LIMIT: Duration = Duration::from_secs(60);
/// Join tokens of a demonstration are used at once.
const TOKEN_SECONDS: u64 = 10 * 60;
/// Voters of a fleet, unless configured otherwise.
const MOST_VOTERS: usize = 5;
/// How often it is looked.
const ASK_INTERVAL: Duration = Duration::from_millis(50);
/// Adopted migrations that are shown one by one.
const SHOWN: usize = 20;

/// All nodes of a demonstration.
#[derive(Debug)]
pub(super) struct Fleet {
    pub(super) nodes: Vec<Node>,
    /// Asks any of them.
    pub(super) client: Client,
}

/// A node that was killed, and what it left behind.
#[derive(Debug)]
pub(super) struct Killed {
    node: NodeId,
    /// Its number in the demo's folder.
    number: u32,
    at: u64,
    /// What it held and had not finished.
    left: Vec<MigrationRow>,
}

impl Fleet {
    /// Starts the nodes, or finds those that an earlier demonstration left running.
    pub(super) fn start(layout: &Layout, arguments: &DemoArgs) -> Result<Self> {
        let mut nodes = Vec::new();
        let started = start_nodes(&mut nodes, layout, arguments).and_then(|()| gathered(&nodes, layout));
        // After a failure, nobody would know of them any more.
        let client = started.inspect_err(|_| nodes.iter().for_each(|node| drop(node.kill())))?;
        Ok(Self { nodes, client })
    }

    /// Kills the node that holds most of the unfinished work, as soon as one has begun with some. None when all was done
    /// before.
    pub(super) fn kill_one(&mut self, policy: &str) -> Result<Option<Killed>> {
        loop {
            let view = self.client.fleet()?;
            if let Some(row) = self.victim(&view) {
                let left = self.unfinished(policy, row.node)?;
                if left.iter().any(|row| row.phase == Phase::Execution) {
                    return self.kill(row, left).map(Some);
                }
            }
            let status = self.client.status(Some(policy))?;
            if wait::at_rest(&status) {
                return Ok(None);
            }
            std::thread::sleep(ASK_INTERVAL);
        }
    }

    /// The busiest node; one that does not lead, if there is a choice: with three voters that makes no difference.
    fn victim<'a>(&self, view: &'a FleetView) -> Option<&'a NodeRow> {
        let ours = |row: &&NodeRow| self.nodes.iter().any(|node| serves(node, row));
        let busy = view.nodes.iter().filter(|row| row.owned > 0 && row.standing == Standing::Active).filter(ours);
        busy.max_by_key(|row| (view.leader != Some(row.node), row.owned))
    }

    fn unfinished(&self, policy: &str, owner: NodeId) -> Result<Vec<MigrationRow>> {
        let query = [("policy", policy.to_owned()), ("owner", owner.to_string())];
        let mut rows = self.client.all_migrations(&query)?;
        rows.retain(|row| row.phase.is_active());
        Ok(rows)
    }

    fn kill(&mut self, row: &NodeRow, left: Vec<MigrationRow>) -> Result<Killed> {
        let place = self.nodes.iter().position(|node| serves(node, row)).context("the node is none of ours")?;
        let node = self.nodes.remove(place);
        let at = now_millis();
        node.kill()?;
        let tables = output::counted(left.len() as u64, "unfinished table");
        note!("Node {} is killed while it holds {tables}.", node.number);
        Ok(Killed { node: row.node, number: node.number, at, left })
    }

    /// Shows who went on with what a killed node had begun.
    pub(super) fn show_adoption(&self, killed: &Killed) -> Result<()> {
        let mut table =
            Table::new(&["TABLE", "?WAS IN PHASE", "??WENT TO NODE", ">AFTER", "IS NOW", "~WHAT THE HISTORY SAYS"]);
        let (mut moved, mut last) = (0_usize, 0);
        let names = Names::get(&self.client);
        for row in &killed.left {
            let detail = self.client.migration(row.id)?;
            if detail.owner == killed.node {
                continue;
            }
            moved += 1;
            let left_it = |item: &HistoryItem| match item.event() {
                Some(
                    HistoryEvent::Adopted { from, .. }
                    | HistoryEvent::Stolen { from, .. }
                    | HistoryEvent::TakenOver { from, .. },
                ) => from == killed.node,
                _ => false,
            };
            let line = detail.history.iter().find(|item| item.at_millis >= killed.at && left_it(item));
            let after = line.map_or(0, |item| item.at_millis.saturating_sub(killed.at));
            last = last.max(after);
            if moved <= SHOWN {
                table.row(&[
                    &row.dataset,
                    &row.phase.label(),
                    &names.label(detail.owner),
                    &format!("{}.{} s", after / 1000, after % 1000 / 100),
                    &output::phase(detail.row.phase),
                    &line.map(|item| item.what.clone()).unwrap_or_default(),
                ]);
            }
        }
        if output::is_verbose() {
            output::print(&table.render())?;
        }
        let finished = killed.left.len() - moved;
        output::say(&format!(
            "The other nodes took over {moved} of the killed node's {} tables within {}.{} s{}.\n",
            killed.left.len(),
            last / 1000,
            last % 1000 / 100,
            if finished > 0 { format!("; it had just published the other {finished}") } else { String::new() },
        ))
    }

    /// Starts the killed node again.
    pub(super) fn restart(&mut self, layout: &Layout, killed: &Killed) -> Result<()> {
        let mut node = again(layout, killed.number)?;
        node.wait_until_ready(layout)?;
        self.nodes.push(node);
        self.client = client_of(&self.nodes, layout)?;
        output::say("The killed node is started again, because every node checks a source in its cut-over.\n")
    }

    /// Stops all nodes that are left.
    pub(super) fn stop(&self) -> Result<()> {
        for node in &self.nodes {
            node.ask_to_stop()?;
        }
        for node in &self.nodes {
            node.stopped()?;
        }
        note!("The demo has stopped its nodes.");
        Ok(())
    }
}

/// Starts the nodes, and waits until each is ready. After an error, `nodes` has those that have been started.
fn start_nodes(nodes: &mut Vec<Node>, layout: &Layout, arguments: &DemoArgs) -> Result<()> {
    // Those that were there before all start first: one of them alone may have no majority.
    let mut number = 1;
    while layout.config(number).is_file() {
        nodes.push(node::left_running(layout, number).map_or_else(|| again(layout, number), Ok)?);
        number += 1;
    }
    nodes.iter_mut().try_for_each(|node| node.wait_until_ready(layout))?;
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let slots = if arguments.elastic { 1 } else { (cores / arguments.nodes as usize).max(1) };
    let scaling = if arguments.elastic { super::elastic::section(layout.root(), arguments)? } else { String::new() };
    for number in number..=arguments.nodes {
        nodes.push(begin(layout, number, slots, &scaling, nodes.first())?);
        nodes.last_mut().map_or(Ok(()), |node| node.wait_until_ready(layout))?;
    }
    Ok(())
}

fn client_of(nodes: &[Node], layout: &Layout) -> Result<Client> {
    let server = nodes.iter().map(|node| node.client.server().to_owned()).collect();
    let processes = nodes.iter().filter_map(|node| node.process.clone()).collect();
    let token_file = Some(layout.data(1).join("token"));
    Client::of_own_nodes(&Connection { server, token_file, ..Connection::default() }, processes)
}

/// Waits until the fleet has all its nodes, and as many voters as it will have.
fn gathered(nodes: &[Node], layout: &Layout) -> Result<Client> {
    let client = client_of(nodes, layout)?;
    let began = Instant::now();
    loop {
        let view = client.fleet()?;
        let active = view.nodes.iter().filter(|row| row.standing == Standing::Active).count();
        // An even number of voters survives no more deaths than the odd one below it.
        let voters = (nodes.len() - 1) / 2 * 2 + 1;
        if active >= nodes.len() && view.quorum && view.voters.len() >= voters.min(MOST_VOTERS) {
            detail(&fleet::head(&view));
            let nodes = output::counted_as(active as u64, "Skein node is", "Skein nodes are");
            output::say(&format!("{nodes} running on this machine.\n"))?;
            return Ok(client);
        }
        if began.elapsed() > JOIN_LIMIT {
            bail!("{active} of {} nodes are active and {} vote after {JOIN_LIMIT:?}", nodes.len(), view.voters.len());
        }
        std::thread::sleep(ASK_INTERVAL);
    }
}

fn serves(node: &Node, row: &NodeRow) -> bool {
    node.client.server().strip_prefix("http://") == Some(row.api.as_str())
}

/// Founds the fleet with its first node, or lets a further one join.
fn begin(layout: &Layout, number: u32, slots: usize, scaling: &str, first: Option<&Node>) -> Result<Node> {
    let (listen, fleet_listen) = (node::free_address()?, node::free_address()?);
    let joining = match first {
        None => {
            let init = FleetInit {
                dir: layout.node(number),
                listen: listen.clone(),
                fleet_listen: fleet_listen.clone(),
                advertise: None,
                zone: String::new(),
                valid: TOKEN_SECONDS,
            };
            let founded = fleet::init_node(&init)?;
            detail(&format!("the fleet's authority and first certificate are in {}", founded.data_dir));
            None
        }
        Some(first) => {
            let token = fleet::issue(&first.client, TOKEN_SECONDS, None, "a demonstration")?.token;
            let view = first.client.fleet()?;
            let own =
                view.nodes.iter().find(|row| serves(first, row)).context("the first node does not know itself")?;
            Some(Joining { member: own.address.clone(), token })
        }
    };
    layout.write_config(number, &listen, &fleet_listen, slots, scaling)?;
    let node = node::start(layout, number, &listen, joining.as_ref())?;
    let how = if joining.is_some() { "joins with a token" } else { "is the first" };
    detail(&format!(
        "node {number} {how}: process {}, http://{listen}, other nodes reach it at {fleet_listen}",
        node.pid
    ));
    Ok(node)
}

/// Starts a node again that has its place in the fleet.
fn again(layout: &Layout, number: u32) -> Result<Node> {
    let path = layout.config(number);
    let text = std::fs::read_to_string(&path).with_context(|| crate::files::unreadable(&path))?;
    let listen =
        text.lines().find_map(|line| line.strip_prefix("  listen: ")).context("the configuration has no listen")?;
    let node = node::start(layout, number, listen, None)?;
    detail(&format!("node {number} is started again: process {}, http://{listen}", node.pid));
    Ok(node)
}
