/** Carries out the steps of an option, by interpreting the commands that it prints. */

import { BUMP_BY_CLOCK } from '../../../../../include/kvstore.ts';
import { KvorumError } from '../../../../../include/rpc.ts';
import { parsePoint } from '../../../../../src/backup/restore/point.ts';
import { messageOf } from '../../../../../src/base/errors.ts';
import type { Caller } from '../../../../../src/diagnose/facts.ts';
import type { Step } from '../../../../../src/diagnose/plans.ts';
import { parseMemberUrl } from '../../../../../src/model/member-urls.ts';
import { placementOf } from '../../../../../src/model/placement.ts';
import { EventKind } from '../../../../../src/sim/world/host.ts';
import { must, Violation } from '../../../../../src/sim/world/violation.ts';
import { FOUNDING_MS, type Stage } from '../accidents.ts';
import { type Archive, TARGET } from '../backups.ts';
import type { Machine } from '../machine.ts';
import { hasJoined, restoreVolume, waitFor } from '../operator.ts';
import { Property } from '../properties.ts';
import { DATA_DIR, type Volume } from '../volume.ts';
import { type CommandLine, formatConf, parseCommand, readServer } from './command-line.ts';
import type { Workstation } from './workstation.ts';

/** The time that a member has to start, and a cluster to accept a new member. */
const COMMAND_MS_MAX = 10_000;

/** The shell commands other than `kvorum`. */
const SHELL = {
  setAside: /^\(cd \S+ && mkdir -m 700 (\S+) && for .* \|\| (mv|cp -a) \$f /,
  copyBack: new RegExp(`^cp -a ${DATA_DIR}/(\\S+)/\\* ${DATA_DIR} && `),
  clearConflict: /^rm -f \S+\/conflict$/,
  clearForce: /^rm -f \S+\/force-used$/,
  writeConf: /^printf /,
  moveDraft: /^mv (\S+)\/\* \S+ && rmdir \1$/,
} as const;

/** One execution of an option. */
export class Steps {
  /** The machines that a step has started, and no later one has stopped. */
  readonly started: Set<Machine> = new Set();
  /** The machines on which a step was taken. */
  readonly touched: Set<Machine> = new Set();
  /** The directory that was forced, and the backup that was restored. */
  forced: { readonly machine: Machine; readonly volume: Volume } | undefined;
  restored: Archive | undefined;
  readonly #stage: Stage;
  readonly #workstation: Workstation;
  /** The member lists by their paths, which are the same on all machines. */
  readonly #confs: Map<string, string> = new Map();
  readonly #drafts: Map<Machine, Volume> = new Map();
  /** The set-aside copies that were put back, by their copies. */
  readonly #originals: Map<Volume, Volume> = new Map();

  constructor(stage: Stage, workstation: Workstation, { conf }: Caller) {
    this.#stage = stage;
    this.#workstation = workstation;
    if (conf !== undefined) this.#confs.set(conf.path, formatConf(conf));
  }

  /** Takes a step on each of its machines. A manual step is left out. */
  async take({ action, text, endpoints, commands }: Step): Promise<void> {
    const { site } = this.#stage;
    site.world.trace.note('operator', `${text} ${endpoints.join()} ${commands.join('; ')}`);
    if (action === 'manual') return;
    const ports = endpoints.map((endpoint) => Number(endpoint.split(':')[1]));
    const named = site.machines.filter(({ port }) => ports.includes(port));
    // A single node has the default port, which is that of the first machine.
    const machines = endpoints.length > 0 ? named : site.machines.slice(0, 1);
    for (const machine of machines) this.touched.add(machine);
    if (action === 'stop') await Promise.all(machines.map((machine) => this.#stop(machine)));
    for (const machine of machines) {
      for (const command of commands) {
        await this.#run(machine, command).catch((cause: unknown) => {
          if (cause instanceof Violation) throw cause;
          must(false, Property.Commands, () => `${machine.name}: ${command}: ${messageOf(cause)}`);
        });
      }
    }
  }

  async #stop(machine: Machine): Promise<void> {
    await machine.stop();
    machine.cancelRestart();
    this.started.delete(machine);
  }

  async #run(machine: Machine, command: string): Promise<void> {
    const line = parseCommand(command);
    const [program, group, verb] = line.words;
    if (program === 'kvorum' && group === 'member' && verb === 'add') return this.#addMember(line);
    if (SHELL.writeConf.test(command)) {
      this.#confs.set(line.words.at(-1)!, line.words.slice(2, -2).join('\n'));
      return;
    }
    if (machine.run !== undefined) throw new Error('a member is running there');
    if (program !== 'kvorum') return this.#changeFiles(machine, command);
    if (group === 'serve') return this.#serve(machine, line);
    if (verb === 'restore') return this.#restore(machine, line);
    throw new Error('the simulator does not know this command');
  }

  #changeFiles(machine: Machine, command: string): void {
    const { site } = this.#stage;
    const [, asideName, verb] = SHELL.setAside.exec(command) ?? [];
    const [, copiedName] = SHELL.copyBack.exec(command) ?? [];
    if (asideName !== undefined) {
      if (machine.asides.has(asideName)) throw new Error(`${asideName} exists`);
      if (verb === 'mv') return machine.setAside(site.createVolume(), asideName);
      const copy = machine.volume.copy();
      site.volumes.add(copy);
      machine.asides.set(asideName, copy);
    } else if (copiedName !== undefined) {
      const original = machine.asides.get(copiedName);
      if (original === undefined) throw new Error(`${copiedName} does not exist`);
      this.#fill(machine, original.copy());
      this.#originals.set(machine.volume, original);
    } else if (SHELL.moveDraft.test(command)) this.#fill(machine, this.#drafts.get(machine)!);
    else if (SHELL.clearConflict.test(command))
      machine.volume.directory.open().saveConflict(undefined);
    else if (SHELL.clearForce.test(command))
      machine.volume.directory.open().saveForceUse(undefined);
    else throw new Error('the simulator does not know this command');
  }

  #fill(machine: Machine, volume: Volume): void {
    if (machine.volume.identity !== undefined) throw new Error('the directory is not empty');
    this.#stage.site.volumes.add(volume);
    machine.volume = volume;
  }

  async #serve(machine: Machine, line: CommandLine): Promise<void> {
    const { site } = this.#stage;
    const config = readServer(line, this.#confs.get(line.flags.conf ?? ''), site.scratchDir);
    const { bootstrap, placement, forceNewCluster: force, advertisePeerUrls } = config;
    if (advertisePeerUrls[0].port !== machine.port) throw new Error('the address is not its own');
    if (bootstrap.kind !== 'listed' && bootstrap.kind !== 'join') throw new Error(bootstrap.kind);
    const { volume } = machine;
    const isEmpty = volume.identity === undefined;
    if (force) this.forced = { machine, volume: this.#originals.get(volume) ?? volume };
    machine.flags = { ...bootstrap, placement };
    machine.lastExit = 'it does not come up';
    const forcedPlace = bootstrap.kind === 'join' ? machine.forcedPlace : undefined;
    machine.start(force && { acceptsDataLoss: false, forcedPlace, ...force });
    this.started.add(machine);
    const isUp = (): boolean => {
      const { run } = machine;
      return (
        run?.node !== undefined &&
        (!force || (hasJoined(machine) && run.member!.raft.leader === run.member!.raft.id))
      );
    };
    if (!(await waitFor(site, COMMAND_MS_MAX, isUp))) throw new Error(machine.lastExit);
    // A slow operator gives empty members the time to found a cluster.
    if (isEmpty && bootstrap.kind === 'listed' && site.oneIn(2)) {
      await site.world.pause(undefined, FOUNDING_MS, EventKind.Fault);
    }
  }

  async #restore(machine: Machine, { words, flags }: CommandLine): Promise<void> {
    const { site, backups } = this.#stage;
    const [, group, , location] = words;
    const { timeline, point } = parsePoint(flags.point ?? '') ?? {};
    const backup =
      group === 'backup' && location === TARGET
        ? await backups.read(timeline ?? flags.timeline, point)
        : (backups.snapshots.find((each) => each.location === location) ?? 'no such file');
    if (typeof backup === 'string') throw new Error(backup);
    const { id, conf } = flags;
    const member = { words, flags: conf === undefined ? {} : { id: id!, conf } };
    const { bootstrap } = readServer(member, this.#confs.get(conf ?? ''), site.scratchDir);
    if (bootstrap.kind !== 'listed') throw new Error(bootstrap.kind);
    const { cluster, id: nodeId } = bootstrap;
    const bumpRevision = Number(flags['bump-revision'] ?? BUMP_BY_CLOCK);
    const volume = await restoreVolume(site, machine, { backup, cluster, nodeId, bumpRevision });
    this.restored = backup;
    const dataDir = flags['data-dir']!;
    // For a variable, the operator chooses an empty directory.
    if (dataDir.startsWith('$')) machine.setAside(volume);
    else if (dataDir === DATA_DIR) this.#fill(machine, volume);
    else this.#drafts.set(machine, volume);
  }

  /** Repeats the command for a while, because the member before may not have caught up yet. */
  async #addMember({ flags }: CommandLine): Promise<void> {
    const { world } = this.#stage.site;
    const { address, port } = parseMemberUrl(flags['peer-urls']!)!;
    const priority = flags['leader-priority'];
    const placement = placementOf({
      zone: flags.zone,
      leaderPriority: priority === undefined ? priority : Number(priority),
    });
    // The command drops the name, which the member publishes when it starts.
    const member = { address, port, isLearner: 'learner' in flags, ...placement };
    const client = this.#workstation.connect(flags.endpoints!.split(','), COMMAND_MS_MAX);
    for (const untilMs = world.nowMs + COMMAND_MS_MAX; ;) {
      try {
        await client.addMember(member);
        return this.#workstation.closeClients();
      } catch (cause) {
        if (!(cause instanceof KvorumError) || world.nowMs > untilMs) throw cause;
        await world.pause(undefined, 500, EventKind.Fault);
      }
    }
  }
}
