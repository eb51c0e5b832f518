// Checks a receipt file that the reader drops on the page or chooses. The file stays in the browser.
const receiptText = (bytes) => new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
(() => {
  'use strict';
  const box = document.getElementById('check');
  const sheet = box.querySelector('article');

  // proofIn returns the proof in a file. A receipt that was saved as a page has it inside; its policy does not count.
  const proofIn = (bytes) => {
    try {
      const content = receiptText(bytes);
      if (content.startsWith('c2sp.org/tlog-proof') || content.startsWith('{"format":"tallyvault claim')) return content;
      const data = content.split('<script type="application/json" id="receipt">')[1].split('</script>')[0];
      return JSON.parse(data).proof;
    } catch {
      return null;
    }
  };

  const check = async (file) => {
    if (!file) return;
    const proof = proofIn(await file.arrayBuffer());
    if (typeof proof === 'string') {
      const answer = await fetch(box.dataset.policies);
      if (answer.ok) await showReceipt(sheet, proof, await answer.json(), { symbol: box.dataset.symbol, decimals: Number(box.dataset.decimals) });
      else sheet.textContent = 'The keys of the committee cannot be read now. Try again later.';
    } else {
      sheet.textContent = `${file.name} is no receipt. Receipts are files that end in .tlog-proof, or pages that were saved from a receipt.`;
    }
    sheet.className = 'paper';
    sheet.dataset.file = file.name;
  };
  const report = (error) => { sheet.textContent = `The file cannot be checked: ${error.message}`; };

  const input = box.querySelector('input');
  input.addEventListener('change', () => { check(input.files[0]).catch(report); input.value = ''; });
  document.addEventListener('dragover', (event) => event.preventDefault());
  document.addEventListener('drop', (event) => { event.preventDefault(); check(event.dataTransfer.files[0]).catch(report); });
})();
