/** The properties that a recovery run checks, and the cases that it excuses. */

/** The name of each property, as a failure reports it. */
export const Property = {
  OnlyForceStops: 'only a force stops a majority that has kept working',
  NoBeginningBeside: 'a restored or empty member does not begin beside a working majority',
  OneServes: 'two histories do not serve once their members can reach each other',
  MajorityPrevails:
    'after the loss of a minority, every member that serves has the writes of the majority',
  CopySurvives: 'an acknowledged write survives unless faults destroyed every copy',
  Progress: 'a majority of intact, connected directories makes progress',
  NoFork: 'a history keeps its committed entries',
  Founding: 'empty members do not found a cluster beside a reachable survivor',
  AllFounders: 'members that await all listed ones begin no history while one of those has data',
  Agreement: 'members of one history agree at the same index',
  NoEmptyReads: 'a member that lost its directory does not serve an empty store',
  OneLog: 'an incarnation names one log and store',
  ForcedHasData: 'an empty directory is not forced',
  SetAside: 'a store with client data stays in place',
  Removal: 'a member exits as removed only if its own history, or a successor, removed it',
  Stop: 'a member stops only for a fault of its directory or a second history',
  Yields: 'an empty cluster stops serving once a survivor reaches it',
  KeepsServing: 'a stranger does not stop a working majority of several members',
  HasOption: 'diagnose offers a way back to service',
  Commands: 'every command that diagnose prints succeeds',
  Recovers: 'the cluster serves after the steps of an option',
  NoBlankCluster: 'no step lets empty members found a cluster',
  StatedLoss: 'an option loses only what it states',
  LeastLoss: 'the first option loses the least',
  KeepsRoles: "an option keeps each member's role, zone and priority",
} as const;

/** The items of the manual's list of cases that cannot be detected. */
export const UndetectableCase = {
  Unwitnessed:
    'undetectable: empty members found a cluster before an unawaited survivor reaches them',
  RolledBack: 'undetectable: a rolled-back directory votes before a better witness reaches it',
  TakenOver: 'undetectable: an empty member joins a copy that lists its address',
  RepeatedRestore: 'undetectable: a grown copy was forced from a restore before its first leader',
  Outgrown: 'undetectable: a second cluster has changed its members as often as the first',
  NeverRan: 'undetectable: a member of a second cluster has never run in the first',
  HiddenFork: 'undetectable: stopped members differ in entries of the same index and term',
  Unordered: 'undetectable: a source does not name the history or branch that it continues',
} as const;
/** One of the values of UndetectableCase. */
export type UndetectableCase = (typeof UndetectableCase)[keyof typeof UndetectableCase];
