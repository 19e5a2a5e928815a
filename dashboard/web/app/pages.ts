/** The pages, in the order of the navigation. `key`: after `g`, the key that opens the page. */
export const pages = [
  { path: '/', to: '/', title: 'Live', key: 'l' },
  { path: '/nodes', to: '/nodes/{-$node}', title: 'Nodes', key: 'n' },
  { path: '/score', to: '/score', title: 'Timeline', key: 's' },
  { path: '/incidents', to: '/incidents', title: 'Incidents', key: 'i' },
  { path: '/data', to: '/data', title: 'Data', key: 'd' },
  { path: '/workflows', to: '/workflows', title: 'Workflows', key: 'w' },
  { path: '/transactions', to: '/transactions', title: 'Transactions', key: 't' },
  { path: '/groups', to: '/groups/{-$group}/{-$slot}', title: 'Groups', key: 'g' },
  { path: '/actors', to: '/actors/{-$node}/{-$type}/{-$name}', title: 'Actors', key: 'a' },
  { path: '/faults', to: '/faults/{-$story}', title: 'Faults', key: 'f' },
  { path: '/traces', to: '/traces/{-$trace}', title: 'Traces', key: 'r' },
  { path: '/lab', to: '/lab', title: 'Lab', key: 'b' },
] as const
