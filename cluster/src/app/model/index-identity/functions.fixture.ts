/** A module with index functions of the kinds that applications write. No two are equivalent. */
export const functionsModule = `
const limit = 100, day = 24 * 60 * 60 * 1000, open = new Set(['new', 'paid']), ranks = { low: 1, high: 2 }
const settings = { region: 'eu', startedAt: Math.random() }
const normalize = text => text.trim().toLowerCase()
function tenantOf(key) { const [tenant] = key.split('/'); return tenant }
const field = name => state => state[name]
let calls = 0
export const count = () => calls
export const functions = {
  plain: user => user.email,
  destructured: ({ name }) => name,
  method(user) { return user.age },
  made: field('city'),
  madeToo: field('zip'),
  counted: user => { calls += 1; return user.phone },
  conditional: courier => (courier.order === '' ? courier.zone : undefined),
  negated: order => (!order.isPaid && order.status !== 'void' ? order.dueAt : undefined),
  guarded(order) {
    if (order.isPaid) return undefined
    if (order.total <= 0 || !order.customer) return
    const due = order.dueAt
    return [order.customer, due]
  },
  booleans: order => { if (order.total > 5) { return true } else { return false } },
  bit: order => (order.isPaid ? 1 : 0),
  constant: order => order.total >= limit,
  folded: order => Math.floor(order.at / day) * day,
  even: order => order.total % 2 === 0,
  set: order => (open.has(order.status) ? order.status : undefined),
  literal: order => ['a', 'b'].includes(order.status),
  table: task => ranks[task.priority] ?? 0,
  setting: user => user.region === settings.region,
  helper: user => normalize(user.email),
  keyed: (order, key) => [tenantOf(key), -order.at],
  template: user => \`\${user.last}, \${user.first}:\${limit}\`,
  optional: user => user.address?.city?.toUpperCase() ?? undefined,
  nullish: user => (user.team === null || user.team === undefined ? 'none' : user.team),
  fallback: user => user.nick || undefined,
  typed: ({ value }) => (typeof value === 'string' ? value : typeof value !== 'undefined'),
  length: user => (user.tags.length > 0 ? user.tags[0] : undefined),
  empty: user => user.tags.length === 0,
  pattern: user => /@example\\.org$/i.test(user.email),
  date: order => new Date(order.at).toISOString().slice(0, 10),
  converted: order => String(order.id).padStart(8, '0') + Number(order.part),
  callback: order => order.lines.filter(line => line.price > limit).reduce((sum, { price }) => sum + price, 0),
  inner(order) { const isLate = line => line.at > order.dueAt; return order.lines.some(isLate) },
  cases(order) { switch (order.status) { case 'new': case 'paid': return 1; case 'sent': return 2; default: return undefined } },
  loop(order) { let total = 0; for (const line of order.lines) { if (line.isFree) continue; total += line.price } return total },
  hash(_, key) { let hash = 0; for (let at = 0; at < key.length; at++) hash = (hash * 31 + key.charCodeAt(at)) | 0; return hash },
  checked(order) { if (order.total < 0) throw new Error('negative'); return order.total },
}
`
