# The lab as the repository's page: one file, which runs in the reader's browser.
# Once, under Settings > Pages, choose "GitHub Actions" as the source.
name: Lab
on:
  push:
    branches: [main]
    paths: [actors/src/**, cli/src/lab/**, dashboard/web/**, runtime/src/**, .github/workflows/lab.yml]
  workflow_dispatch:
permissions:
  contents: read
  id-token: write
  pages: write
concurrency:
  group: pages
jobs:
  publish:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment:
      name: github-pages
      url: ${{ steps.publish.outputs.page_url }}
    steps:
      - uses: actions/checkout@v6
      - run: mkdir page && npx -y pnpm cluster lab --save page/index.html
      - uses: actions/upload-pages-artifact@v4
        with:
          path: page
      - id: publish
        uses: actions/deploy-pages@v4
