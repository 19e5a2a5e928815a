import type { ReactNode } from 'react'
import type { StateOf } from 'synod'
import type { Post } from '../actors.ts'

const times = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'short' })
const imageTypes = ['image/png', 'image/jpeg', 'image/gif', 'image/webp']

export function PostItem({
  id,
  post,
  children,
}: {
  id: string
  post: StateOf<typeof Post>
  children?: ReactNode
}): ReactNode {
  return (
    <article>
      <p>
        <strong>{post.name}</strong> {times.format(post.at)} {children}
      </p>
      {post.text}
      {post.files.map(file => {
        const url = `/api/files/${id}/${encodeURIComponent(file.id)}`
        return (
          <a key={file.id} className="file" href={url} target="_blank" rel="noreferrer">
            {imageTypes.includes(file.type) && <img src={url} alt="" loading="lazy" />}
            {file.name} ({Math.ceil(file.size / 1_000)} kB)
          </a>
        )
      })}
    </article>
  )
}
