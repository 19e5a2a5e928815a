import { type ReactNode, useState } from 'react'
import { authClient } from './client.ts'
import { UserError } from './errors.ts'
import { Form } from './form.tsx'

export function SignIn(): ReactNode {
  const [hasAccount, setHasAccount] = useState(false)
  async function submit(fields: FormData): Promise<void> {
    const credentials = { email: String(fields.get('email')), password: String(fields.get('password')) }
    const { error } = hasAccount
      ? await authClient.signIn.email(credentials)
      : await authClient.signUp.email({ ...credentials, name: String(fields.get('name')) })
    if (error?.code === 'VALIDATION_ERROR') throw new UserError('Enter a complete email address.')
    if (error) throw error.status < 500 && error.message ? new UserError(error.message) : error
  }
  const action = hasAccount ? 'Sign in' : 'Sign up'
  return (
    <section>
      <h2>{action}</h2>
      <label>
        <input type="checkbox" checked={hasAccount} onChange={() => setHasAccount(!hasAccount)} /> I have an
        account
      </label>
      <Form button={action} onSubmit={submit}>
        {!hasAccount && (
          <label>
            Name <input name="name" required maxLength={20} />
          </label>
        )}
        <label>
          Email <input name="email" type="email" required />
        </label>
        <label>
          Password <input name="password" type="password" required minLength={8} />
        </label>
      </Form>
    </section>
  )
}
