import type { ReactNode } from 'react'
import { useQuery } from 'synod/react'
import { client } from './client.ts'
import { Form } from './form.tsx'

export function Purge(): ReactNode {
  const { data } = useQuery(client.purgeStatus)
  const purge = (): unknown => confirm('Delete all of your posts and their files?') && client.purge()
  const { done = 0, total = '…' } = data?.progress ?? {}
  const hasFailed =
    data?.failure !== undefined || data?.phase === 'parked' || Boolean(data?.result?.failed.length)
  return (
    <Form button="Delete all my posts" onSubmit={purge}>
      <p aria-live="polite">
        {data &&
          (hasFailed
            ? 'Some posts could not be deleted.'
            : data.result
              ? `Posts deleted: ${data.result.done}`
              : `Deleting: ${done} of ${total}`)}
      </p>
    </Form>
  )
}
