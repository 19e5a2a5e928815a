/** After a rollback of the installation, a running launcher starts nodes before 0.5.0, which omit `takenPort`. */
export function takenPortIn(message: string): number | undefined {
  const port = /^port (\d+) is taken /.exec(message)?.[1]
  return port === undefined ? undefined : Number(port)
}
