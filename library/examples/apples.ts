/**
 * A client of a standalone cluster. Start a cluster, and run this from the root of the repository:
 *
 *   export SYNOD_TOKEN=$(cat .synod/operator-token)
 *   npx -y pnpm exec node library/examples/apples.ts http://127.0.0.1:8001 http://127.0.0.1:8002
 */
import { connect } from 'synod/client'

const db = connect(process.argv.slice(2), { token: process.env.SYNOD_TOKEN }) // URLs of nodes, one or more
await db.transaction(async tx => {
  const apples = (await tx.get<number>('kv', 'apples')) ?? 0
  tx.put('kv', 'apples', apples + 1)
})
console.log('apples', (await db.get('kv', 'apples'))?.value)
db.close()
