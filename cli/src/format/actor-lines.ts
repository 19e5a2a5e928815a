/** The output of `synod app list`, `find` and `get`. */
import type {
  ActorDetails,
  ActorList,
  EntryList,
  IndexMatches,
  TypeList,
} from '@synod/cluster/node/routes/actor-messages.ts'
import { colour, printable, shellWord, table } from '../program/output.ts'

const maxPreviewLength = 100

export function typesText({ types, more }: TypeList): string {
  const { actors, runs } = Object.groupBy(types, ({ hasRuns }) => (hasRuns ? 'runs' : 'actors'))
  const lines = [actors ? countsText('actors', actors) : 'no actors are stored']
  if (runs) lines.push('', countsText('runs', runs))
  if (more) lines.push('further types are omitted')
  return lines.join('\n')
}

function countsText(title: string, types: TypeList['types']): string {
  return table(types, [
    { title: 'type', value: ({ type }) => type },
    { title, right: true, value: ({ count, isLowerBound }) => (isLowerBound ? `${count}+` : count) },
  ])
}

export function actorListText({ actors, next }: ActorList): string {
  const rows = table(actors, [
    { title: 'key', value: ({ key }) => key },
    { title: 'timers', right: true, value: ({ timers }) => timers.length },
    {
      title: 'collections',
      value: ({ collections }) => collections.map(({ name, length }) => `${name} (${length})`).join(', '),
    },
    { title: 'state', value: ({ state }) => preview(JSON.stringify(state)) },
  ])
  return (actors.length === 0 ? 'no actors' : rows) + nextPage(next)
}

export function matchesText({ values, actors, unreadable, next }: IndexMatches): string {
  const rows = table(actors, [
    { title: 'key', value: ({ key }) => key },
    { title: 'value', value: ({ value }) => JSON.stringify(value) },
    { title: 'state', value: ({ state }) => preview(JSON.stringify(state)) },
  ])
  const searched = printable(values.map(value => JSON.stringify(value)).join(' or '))
  const none = `no ${unreadable.length > 0 ? 'readable ' : ''}actors match ${searched}`
  return (actors.length === 0 ? none : rows) + nextPage(next)
}

export function actorText(actor: ActorDetails): string {
  const { type, key, version, state, stateVersion = 1 } = actor
  const versions = `row version ${version}${stateVersion > 1 ? `, state version ${stateVersion}` : ''}`
  const facts = [
    ...(actor.isInvalid ? ['a raw write has replaced this row with an invalid value, so calls fail'] : []),
    ...(actor.isLiteral
      ? ['keys such as $date belong to this state, and are not tags; --state escapes them']
      : []),
    ...actor.counters.map(({ name, value }) => `counter ${name}: ${JSON.stringify(value)}`),
    ...actor.timers.map(({ name, dueAt, schedule }) => {
      const cron = schedule === undefined ? '' : ` (${schedule.cron}, ${schedule.timeZone})`
      return `timer ${name}: due ${new Date(dueAt).toJSON()}${cron}`
    }),
    ...actor.pendingSagas.map(saga => `run ${saga.type} ${saga.key}: waiting to start`),
    ...(actor.pendingMessages ?? []).map(
      ({ id, method, type, key, sentAt }) =>
        `message ${id}: ${method} to ${type} ${key}, sent ${new Date(sentAt).toJSON()}`,
    ),
    ...actor.collections.map(
      ({ name, length }) =>
        `collection ${name}: length ${length}; read it with --collection ${shellWord(name)}`,
    ),
  ]
  return [
    `${colour.bold(printable(`${type} ${key}`))}  (${versions})`,
    JSON.stringify(state, null, 2) ?? 'initial state',
    ...facts.map(printable),
  ].join('\n')
}

export function entriesText({ entries, next }: EntryList): string {
  const rows = table(entries, [
    { title: 'index', right: true, value: ({ index }) => index },
    { title: 'entry', value: ({ value }) => JSON.stringify(value) },
  ])
  return (entries.length === 0 ? 'no entries' : rows) + nextPage(next)
}

function preview(text = 'initial state'): string {
  return text.length <= maxPreviewLength ? text : `${text.slice(0, maxPreviewLength)}…`
}

function nextPage(next: string | undefined): string {
  return next === undefined ? '' : `\nnext page: --after ${shellWord(next)}`
}
