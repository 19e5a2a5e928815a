/** This is a module of its own, because an application's bundler would follow the URL if the library contained it. */
import { fileURLToPath } from 'node:url'

/** The program behind the `synod` command, for child processes. */
export const clusterProgram: string = fileURLToPath(new URL('./main.ts', import.meta.url))
