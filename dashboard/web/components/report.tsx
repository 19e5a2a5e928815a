/** An action that was refused must say so, wherever it was started: in a line under the header. */
import { createContext, type ReactNode, useCallback, useContext, useState } from 'react'

type Report = (action: () => unknown) => void
const Context = createContext<Report>(action => void action())

/** `report(() => act(…))` carries out an action, and shows why it failed. */
export const useReport = (): Report => useContext(Context)

/** Like `useReport`, and also returns whether an action is in progress. */
export function usePendingReport(): readonly [(action: () => Promise<void>) => void, boolean] {
  const report = useReport()
  const [isPending, setPending] = useState(false)
  const run = (action: () => Promise<void>): void => {
    setPending(true)
    report(() => action().finally(() => setPending(false)))
  }
  return [run, isPending]
}

export function Reports({ children }: { readonly children: ReactNode }): ReactNode {
  const [problem, setProblem] = useState<string>()
  const report = useCallback<Report>(action => {
    setProblem(undefined)
    const carryOut = async () => action()
    carryOut().catch((error: unknown) => {
      setProblem(error instanceof Error ? error.message : String(error))
    })
  }, [])
  return (
    <Context value={report}>
      {problem !== undefined && (
        <div role="alert" className="flex gap-4 bg-badwash px-6 py-1.5 text-bad">
          {problem}
          <button type="button" className="ml-auto underline" onClick={() => setProblem(undefined)}>
            Close
          </button>
        </div>
      )}
      {children}
    </Context>
  )
}
