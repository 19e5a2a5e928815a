/** Describes a message in one sentence. */
import { groupOf, nodeOf, type Passage } from '@synod/cluster/recording'

type Message = Pick<Passage, 'type' | 'from' | 'to' | 'slot' | 'lost'>

/** `from` and `to` are nodes; `sender` and `group` are the groups at both ends. */
interface Ends {
  readonly from: string
  readonly to: string
  readonly sender: string
  readonly group: string
  readonly slot: string
  readonly vote: string
}

const sentences: Readonly<Record<string, (ends: Ends) => string>> = {
  accept: ({ from, to, group, slot }) => `${from} asks ${to} to write ${slot} of ${group}`,
  accepted: ({ from, to, group, slot }) => `${from} confirms to ${to} that it stored ${slot} of ${group}`,
  chosen: ({ from, to, group, slot }) => `${from} notifies ${to} that ${slot} of ${group} is committed`,
  prepareOp: ({ from, to, group, slot }) => `${from} asks ${to} to write ${slot} of ${group}`,
  prepareOk: ({ from, to, group, slot }) => `${from} confirms to ${to} that it stored ${group} up to ${slot}`,
  startViewChange: ({ from, to, group }) => `${from} proposes a view change of ${group} to ${to}`,
  doViewChange: ({ from, to, group }) => `${from} reports its view and log position in ${group} to ${to}`,
  startView: ({ from, to, group }) => `${from} notifies ${to} that it is the new primary of ${group}`,
  readKeys: ({ from, to, group }) => `${from} reads from ${group}, which ${to} leads`,
  scanKeys: ({ from, to, group }) => `${from} reads a range from ${group}, which ${to} leads`,
  keysRead: ({ to, sender }) => `${sender} responds to ${to}`,
  keysScanned: ({ to, sender }) => `${sender} responds to ${to}`,
  submit: ({ from, to, group }) => `${from} submits the changes to ${group}, which ${to} leads`,
  submitted: ({ to, sender }) => `${sender} reports the outcome to ${to}`,
  lookup: ({ from, group }) => `${from} asks ${group} for the outcome`,
  prepare: ({ sender, group }) => `${sender} asks ${group} to prepare`,
  vote: ({ sender, group, vote }) => `${sender} sends its vote (${vote}) to ${group}`,
  finish: ({ sender, group }) => `${sender} sends the decision to ${group}`,
  finished: ({ sender, group }) => `${sender} acknowledges the decision of ${group}`,
  inquire: ({ sender, group }) => `${sender} asks ${group} for the decision`,
  wound: ({ sender, group }) =>
    `${sender} asks ${group} to abort in favor of an older transaction (wound-wait)`,
  query: ({ from, to, group }) => `${from} reads from the replica of ${group} on ${to}`,
  queryRange: ({ from, to, group }) => `${from} asks ${to} for a range of ${group}`,
  found: ({ from, to, sender }) => `${from} returns data from its replica of ${sender} to ${to}`,
  foundRange: ({ from, to, sender }) => `${from} returns data from its replica of ${sender} to ${to}`,
  askCounter: ({ from, to, group }) => `${from} asks ${to} for its highest version in ${group}`,
  counter: ({ from, to, sender }) => `${from} reports its highest version in ${sender} to ${to}`,
  store: ({ from, to, group }) => `${from} asks ${to} to store a value in ${group}`,
  stored: ({ from, to, sender }) => `${from} confirms to ${to} that it stored the value in ${sender}`,
  fullness: ({ from, to }) => `${from} asks ${to} for its free capacity and versions (gossip)`,
  notLeader: ({ from, to }) => `${from} notifies ${to} that it is not the leader`,
  wrongEpoch: ({ from, to }) => `${from} notifies ${to} that the shard has moved`,
  overloaded: ({ from, to }) => `${from} notifies ${to} that it is overloaded`,
}

export function messageText({ type, from, to, slot, lost }: Message, vote = 'not recorded'): string {
  const ends = {
    from: nodeOf(from),
    to: nodeOf(to),
    sender: groupOf(from),
    group: groupOf(to),
    vote,
    slot: slot === undefined ? 'a slot' : `slot ${slot}`,
  }
  const sentence = sentences[type]?.(ends) ?? `${ends.from} sends ${type} to ${ends.to}`
  return lost === undefined ? `${sentence}.` : `${sentence}. It was lost: ${lost}.`
}
