/** The errors that the API reports, in the form `{ errors: { subject: [message] } }`. */
export class ApiError extends Error {
  readonly status: 401 | 403 | 404
  readonly subject: string

  constructor(status: ApiError['status'], subject: string, message: string) {
    super(message)
    this.status = status
    this.subject = subject
  }
}

export class Forbidden extends ApiError {
  constructor(subject: string) {
    super(403, subject, 'forbidden')
  }
}

export function found<Value>(value: Value | undefined, subject: string): Value {
  if (value === undefined) throw new ApiError(404, subject, 'not found')
  return value
}
