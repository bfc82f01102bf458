//! The faults of one host, each with its checks. They judge by the world, the API and the membership, and never ask the nodes'
//! fitness function.

use axum::http::Method;
use skein_ledger::access::tables::ConnectionRules;
use skein_model::connection::{Connection, HiveFiles};
use skein_model::ids::ConnectionName;
use skein_testing::memory::{FolderCopy, Weather};
use skein_testing::scripted::{HostTrouble, LAKE, LEGACY, Outage};

use super::course::{Course, ensure};
use crate::client::Call;

const FOUNDER: usize = 0;
const RESTORED_NODE_REJOINS: &str = "a-restored-node-rejoins";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Episode {
    Differs,
    Sick,
    Restored,
    StaleSource,
    DiskHangs,
    Lost,
}

/// The episodes with more variants come twice. A seed's number chooses its first one, so that few seeds have them all.
const EPISODES: [Episode; 9] = [
    Episode::Lost,
    Episode::Differs,
    Episode::Sick,
    Episode::Restored,
    Episode::StaleSource,
    Episode::DiskHangs,
    Episode::Differs,
    Episode::Sick,
    Episode::Restored,
];

const SICKNESSES: [HostTrouble; 7] = [
    HostTrouble::Outage(Outage::SourceDown),
    HostTrouble::Outage(Outage::LakeDown),
    HostTrouble::Outage(Outage::LakeFull),
    HostTrouble::Outage(Outage::LakeReadOnly),
    HostTrouble::Outage(Outage::CatalogReadOnly),
    HostTrouble::ScratchFull,
    HostTrouble::MountsHang,
];

impl Course {
    pub(super) fn run(&mut self) -> Result<(), String> {
        let first = EPISODES[self.seed as usize % EPISODES.len()];
        let last_machine = self.fleet.machines.len() - 1;
        self.fleet.start(FOUNDER);
        for machine in 1..last_machine {
            self.join(machine, FOUNDER)?;
        }
        if first == Episode::Differs && self.draw.chance(40) {
            self.differ(last_machine)?;
        } else {
            self.join(last_machine, FOUNDER)?;
            self.add_policy(FOUNDER)?;
            self.play(first)?;
        }
        let second = self.draw.one_of(&EPISODES);
        self.play(second)?;
        self.grow_sources();
        self.settle()
    }

    fn play(&mut self, episode: Episode) -> Result<(), String> {
        self.settle()?;
        let owner = self.draw_owner()?;
        let any = self.draw.index(self.fleet.machines.len());
        // The fault meets rounds at every step.
        self.world.copy_sources();
        self.grow_sources();
        self.wait_between(0, 4_000);
        match episode {
            Episode::Differs => self.differ(owner),
            Episode::Sick => self.sicken(owner),
            Episode::Restored => self.restore(any),
            Episode::StaleSource => self.mount_stale_source(owner),
            Episode::DiskHangs => self.hang_disk(owner),
            Episode::Lost if self.draw.chance(60) => self.lose(FOUNDER),
            Episode::Lost => self.lose(any),
        }
    }

    fn draw_owner(&mut self) -> Result<usize, String> {
        let owners: Vec<_> = self.node(0)?.read(|state| state.migrations().values().map(|table| table.owner).collect());
        let owner = self.draw.one_of(&owners);
        let found =
            self.fleet.machines.iter().position(|machine| machine.node().is_some_and(|node| node.id() == owner));
        found.ok_or_else(|| format!("owners-live: no machine runs node {owner}"))
    }

    fn draw_other(&mut self, machine: usize) -> usize {
        let machines = self.fleet.machines.len();
        (machine + 1 + self.draw.index(machines - 1)) % machines
    }

    fn note(&mut self, machine: usize, situation: &'static str) {
        self.tape.mark(situation);
        self.tape.note(machine, &format!("fault: {situation}"));
        self.episodes.push(format!("at {:?} on machine {machine}: {situation}", self.fleet.now));
    }

    /// New tables and new rows must arrive although one machine is of no use, and the status must name that machine.
    fn work_without(&mut self, machine: usize, check: &str) -> Result<(), String> {
        let node = self.until("liveness", |course| Ok(course.node(machine)?.id()))?;
        let other = self.draw_other(machine);
        if self.draw.chance(30) {
            self.fleet.links().set_weather(Weather { lost: 20, doubled: 20, ..Weather::FAIR });
        }
        self.requests.send(&self.fleet.machines[machine]);
        self.grow_sources();
        self.add_policy(other)?;
        if self.draw.chance(40) {
            self.wait_between(0, 5_000);
            let rebooted = self.draw.index(self.fleet.machines.len());
            self.note(rebooted, "reboot during a host's fault");
            self.fleet.machines[rebooted].crash();
            self.fleet.start(rebooted);
        }
        self.until(check, Self::are_tables_in_sync)?;
        self.fleet.links().set_weather(Weather::FAIR);
        self.wait_until_named(node, other)
    }

    /// A node starts with other settings or other data, and must not write to the lake.
    fn differ(&mut self, machine: usize) -> Result<(), String> {
        let config = self.fleet.machines[machine].config.clone();
        let writes_before = self.world.writes_of(machine);
        let difference = self.draw_difference(machine);
        self.note(machine, difference);
        if self.fleet.machines[machine].is_up() {
            self.fleet.machines[machine].kill();
            self.fleet.start(machine);
        } else {
            self.note(machine, "host that differs when it joins");
            self.join(machine, FOUNDER)?;
        }
        let progress = self.work_without(machine, "a-host-that-differs-gets-no-work");
        let writes = self.world.writes_of(machine) - writes_before;
        ensure(writes == 0, || format!("a-host-that-differs-gets-no-work: a {difference} has made {writes} writes"))?;
        progress?;
        self.fleet.machines[machine].kill();
        self.fleet.machines[machine].config = config;
        self.world.heal_host(machine);
        self.fleet.start(machine);
        Ok(())
    }

    fn draw_difference(&mut self, machine: usize) -> &'static str {
        let config = &mut self.fleet.machines[machine].config;
        match self.draw.below(5) {
            0 => {
                let writer_time_zone = Some("America/New_York".parse().expect("the zone exists"));
                let source = HiveFiles { writer_time_zone, ..HiveFiles::at("/legacy") };
                config.connections.insert(LEGACY.into(), Connection::HiveFiles(source));
                "host with another time zone"
            }
            1 => {
                let rules = ConnectionRules { access: Some(Vec::new()), ..ConnectionRules::default() };
                config.connection_rules.insert(LAKE.into(), rules);
                "host with other access rules"
            }
            2 => {
                config.connections.remove(&ConnectionName::from(LAKE));
                "host without a connection"
            }
            3 => {
                self.world.trouble_host(machine, HostTrouble::OwnLake);
                "host with its own lake"
            }
            _ => {
                self.world.trouble_host(machine, HostTrouble::OwnSource);
                "host with its own source"
            }
        }
    }

    /// One running node, or all but one, suddenly see an older source with the same identity. The world reports a commit that
    /// removes rows.
    fn mount_stale_source(&mut self, machine: usize) -> Result<(), String> {
        self.until("liveness", Self::are_tables_in_sync)?;
        let mut stale = vec![machine];
        if self.draw.chance(50) {
            let current = self.draw_other(machine);
            stale = (0..self.fleet.machines.len()).filter(|other| *other != current).collect();
        }
        for &machine in &stale {
            self.note(machine, "host with a stale source");
            self.world.trouble_host(machine, HostTrouble::StaleSource);
        }
        self.wait_between(8_000, 15_000);
        self.are_tables_in_sync().map_err(|why| format!("a-stale-source-removes-no-row: {why}"))?;
        stale.into_iter().for_each(|machine| self.world.heal_host(machine));
        Ok(())
    }

    fn sicken(&mut self, machine: usize) -> Result<(), String> {
        let trouble = self.draw.one_of(&SICKNESSES);
        self.note(machine, if trouble == HostTrouble::MountsHang { "hanging mounts" } else { "host whose calls fail" });
        self.world.trouble_host(machine, trouble);
        let progress = if trouble == HostTrouble::Outage(Outage::CatalogReadOnly) {
            // No probe shows that a catalog refuses one host's commits, so the status cannot name that host.
            self.grow_sources();
            self.until("tables-leave-a-sick-host", Self::are_tables_in_sync)
        } else {
            self.work_without(machine, "tables-leave-a-sick-host")
        };
        progress.map_err(|why| format!("{why} ({trouble:?})"))?;
        self.world.heal_host(machine);
        Ok(())
    }

    fn hang_disk(&mut self, machine: usize) -> Result<(), String> {
        let leads = self.node(machine)?.leads();
        self.note(machine, if leads { "hanging disk of the leader" } else { "hanging disk of a follower" });
        self.fleet.machines[machine].host.storage.hang();
        self.work_without(machine, "tables-leave-a-sick-host")?;
        self.until("a-stalled-node-is-not-ready", |course| {
            let readiness = course.ask(machine, Call::get("/readyz".to_owned()));
            ensure(readiness.is_err(), || format!("machine {machine} says {readiness:?}"))
        })?;
        self.fleet.machines[machine].host.storage.heal();
        Ok(())
    }

    /// Sends requests to one node until several more have been acknowledged.
    fn record_through(&mut self, machine: usize, check: &str) -> Result<(), String> {
        let wanted = self.requests.count_acknowledged() + 5;
        self.until(check, |course| {
            course.requests.send(&course.fleet.machines[machine]);
            ensure(course.requests.count_acknowledged() >= wanted, || format!("machine {machine} records nothing"))
        })
    }

    /// A node's folder goes back to a copy that lacks entries which the node has acknowledged.
    fn restore(&mut self, machine: usize) -> Result<(), String> {
        let old_id = self.node(machine)?.id();
        let was_voter = self.node(machine)?.voters().contains(&old_id);
        let backup = self.fleet.machines[machine].host.storage.back_up();
        if self.draw.chance(50) {
            self.fleet.machines[machine].kill();
            self.fleet.start(machine);
        }
        // Of three voters, the restored one and a lagging one are a majority that has forgotten entries.
        if self.fleet.machines.len() == self.voters && self.draw.chance(40) {
            let lagging = self.draw_other(machine);
            self.note(lagging, "restore beside a lagging voter");
            for other in (0..self.voters).filter(|other| *other != lagging) {
                self.fleet.links().cut_both(self.fleet.at(lagging), self.fleet.at(other));
            }
        }
        self.record_through(machine, "liveness")?;
        let is_voter = was_voter && self.node(machine)?.voters().contains(&old_id);
        self.note(machine, if is_voter { "voter restored" } else { "learner restored" });
        self.fleet.machines[machine].crash();
        self.fleet.machines[machine].host.storage.restore(&backup);
        if self.draw.chance(50) {
            self.wait_between(0, 4_000);
        }
        self.fleet.links().heal_all();
        self.fleet.start(machine);
        self.record_through(machine, RESTORED_NODE_REJOINS)?;
        self.until(RESTORED_NODE_REJOINS, |course| {
            // No majority has relied on a learner's disk, so a learner may keep its id.
            ensure(!is_voter || course.node(machine)?.id() != old_id, || format!("voter {old_id} has kept its id"))
        })
    }

    /// A host loses its folder for good. An operator removes the member, and joins a new node in its place.
    fn lose(&mut self, machine: usize) -> Result<(), String> {
        let old_id = self.node(machine)?.id();
        self.note(machine, if machine == FOUNDER { "founder lost" } else { "host lost" });
        self.fleet.machines[machine].crash();
        self.fleet.machines[machine].host.storage.restore(&FolderCopy::default());
        let other = self.draw_other(machine);
        self.until("liveness", |course| {
            let is_active = course.node(other)?.read(|state| state.active().any(|member| member.node == old_id));
            ensure(!is_active, || format!("the session of {old_id} does not end"))
        })?;
        self.wait_until_named(old_id, other)?;
        let removal = Call { method: Method::DELETE, ..Call::get(format!("/v1/nodes/{old_id}")) };
        self.until("liveness", |course| course.ask(other, removal.clone()))?;
        self.join(machine, other)
    }
}
