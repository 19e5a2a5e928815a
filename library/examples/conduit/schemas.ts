/** The accepted requests. Each schema removes other fields, so a client cannot set `author` or `passwordHash`. */
import { z } from 'zod'

const blank = "can't be blank"
const text = (maxLength: number) =>
  z
    .string({ error: ({ input }) => (input === undefined || input === null ? blank : 'is invalid') })
    .min(1, { error: blank, abort: true })
    .max(maxLength, 'is too long')
const clearable = (maxLength: number) =>
  z
    .string()
    .max(maxLength, 'is too long')
    .nullable()
    .transform(value => value ?? '')

const email = text(254).toLowerCase().pipe(z.email('is invalid'))
export const Login = z.object({ email, password: text(256) })
export const Registration = z.object({
  email,
  username: text(64),
  password: text(256).min(8, 'is too short'),
})
export const UserChanges = Registration.extend({ bio: clearable(2_000), image: clearable(2_000) }).partial()

const tagList = z
  .array(text(64))
  .max(20, 'is too long')
  .transform(tags => [...new Set(tags)].sort())
const article = z.object({ title: text(200), description: text(1_000), body: text(100_000), tagList })
export const Draft = article.extend({ tagList: tagList.default([]) })
export const Changes = article.partial()
export const NewComment = z.object({ body: text(5_000) })

const name = z.string().max(64, 'is too long').optional()
export const Filter = z.object({ tag: name, author: name, favorited: name })
export const Page = z.object({
  limit: z.coerce.number().int().min(1).max(100).default(20),
  offset: z.coerce.number().int().min(0).max(9_900).default(0),
})

export type Draft = z.output<typeof Draft>
export type Changes = z.output<typeof Changes>
export type Filter = z.output<typeof Filter>
export type Page = z.output<typeof Page>
