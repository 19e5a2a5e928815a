/** What people who do not know the API call a request: in the title of its story, and shorter in lists. */
import { decodedSegment, type RequestTarget, titleByOrigin } from '@synod/cluster/recording'

const words: readonly (readonly [route: string, title: string, inList: string])[] = [
  ['POST /orders/checkout/', 'Checkout of order', 'checkout'],
  ['POST /orders/create/', 'New order for user', 'create order for'],
  ['POST /orders/addItem/', 'Item for order', 'add item to'],
  ['DELETE /orders/removeItem/', 'Item removal from order', 'remove item from'],
  ['DELETE /orders/remove/', 'Removal of order', 'remove order'],
  ['POST /orders/batch_init/', 'New orders', 'create orders'],
  ['GET /orders/find/', 'Read of order', 'read order'],
  ['POST /stock/item/create/', 'New item', 'create item'],
  ['GET /stock/find/', 'Read of item', 'read item'],
  ['POST /stock/add/', 'Stock increase for item', 'add stock for'],
  ['POST /stock/subtract/', 'Stock decrease for item', 'subtract stock for'],
  ['POST /stock/batch_init/', 'New items', 'create items'],
  ['POST /payment/create_user', 'New user', 'create user'],
  ['GET /payment/find_user/', 'Read of user', 'read user'],
  ['POST /payment/add_funds/', 'Credit for user', 'add credit for'],
  ['POST /payment/pay/', 'Payment of user', 'payment of'],
  ['POST /payment/cancel/', 'Refund for user', 'refund for'],
  ['GET /payment/status/', 'Payment status of user', 'payment status of'],
  ['POST /payment/status/', 'Payment status of user', 'payment status of'],
  ['POST /payment/batch_init/', 'New users', 'create users'],
  ['PUT /kv/', 'Write of', 'put'],
  ['GET /kv/', 'Read of', 'read'],
  ['DELETE /kv/', 'Deletion of', 'delete'],
  ['POST /kv/', 'Update of', 'update'],
  ['POST /tx', 'Transaction', 'transaction'],
  ['GET /tx/', 'Status of transaction', 'status of transaction'],
  ['transact', 'Transaction on', 'transaction on'],
  ['read', 'Read of', 'read'],
  ['checkout', 'Checkout', 'checkout'],
]

/** `Checkout of order 7` */
export function titleOfRequest(asked: RequestTarget): string {
  return named(asked, ([, title]) => title)
}

/** `checkout 7` */
export function nameOfRequest(asked: RequestTarget): string {
  return named(asked, ([, , inList]) => inList)
}

function named(asked: RequestTarget, wordsIn: (entry: (typeof words)[number]) => string): string {
  const byOrigin = titleByOrigin(asked)
  if (byOrigin !== undefined) return byOrigin
  const { route, path } = asked
  const entry = words.find(([begin]) => route.startsWith(begin))
  if (entry === undefined) {
    // `POST /new/:thing` has its path twice, and `seats timer` has none.
    const name = route.includes('/') ? route.split(' ')[0] : route
    return path === '' ? route : `${name} ${path}`
  }
  const subject = subjectOf(asked)
  return subject === '' ? wordsIn(entry).replace(/ (of|for|on|to|from)$/, '') : `${wordsIn(entry)} ${subject}`
}

/** What the request is about: the first id in its path, or `keyspace/key`. Numbers are not recorded. */
function subjectOf({ route, path }: RequestTarget): string {
  if (!route.includes('/')) return path
  const template = route.slice(route.indexOf(' ') + 1).split('/')
  const parts = path.split('/')
  const ids = template.flatMap((name, at) => {
    const part = parts[at] ?? ''
    return name.startsWith(':') && part !== '' && !part.startsWith(':') ? [decodedSegment(part)] : []
  })
  return route.includes('/kv/') ? ids.join('/') : (ids[0] ?? '')
}
