"""Fetches a model with Llama's layout and bfloat16 weights, and writes it as GGUF with 8 bits a weight: convert.py NAME OUT."""

import json
import sys
from pathlib import Path

import gguf
import numpy as np
from huggingface_hub import snapshot_download

folder = Path(snapshot_download(sys.argv[1], allow_patterns=["config.json", "tokenizer*.json", "model.safetensors"]))
config, tokenizer, chat = (json.loads((folder / f"{name}.json").read_text()) for name in ("config", "tokenizer", "tokenizer_config"))
heads, shared_heads = config["num_attention_heads"], config["num_key_value_heads"]
writer = gguf.GGUFWriter(sys.argv[2], "llama")
writer.add_block_count(config["num_hidden_layers"])
writer.add_context_length(config["max_position_embeddings"])
writer.add_embedding_length(config["hidden_size"])
writer.add_feed_forward_length(config["intermediate_size"])
writer.add_head_count(heads)
writer.add_head_count_kv(shared_heads)
writer.add_rope_dimension_count(config["hidden_size"] // heads)
writer.add_rope_freq_base(config["rope_theta"])
writer.add_layer_norm_rms_eps(config["rms_norm_eps"])

vocabulary, special = tokenizer["model"]["vocab"], {token["id"] for token in tokenizer["added_tokens"]}
writer.add_tokenizer_model("gpt2")
writer.add_tokenizer_pre("smollm")
writer.add_token_list(sorted(vocabulary, key=vocabulary.get))
writer.add_token_types([gguf.TokenType.CONTROL if number in special else gguf.TokenType.NORMAL for number in range(len(vocabulary))])
writer.add_token_merges([merge if isinstance(merge, str) else " ".join(merge) for merge in tokenizer["model"]["merges"]])
writer.add_bos_token_id(config["bos_token_id"])
writer.add_eos_token_id(config["eos_token_id"])
writer.add_add_bos_token(False)
writer.add_chat_template(chat["chat_template"])

raw = np.memmap(folder / "model.safetensors", np.uint8, "r")
start = 8 + int(raw[:8].view("<u8")[0])
names, kind = gguf.get_tensor_name_map(gguf.MODEL_ARCH.LLAMA, config["num_hidden_layers"]), gguf.GGMLQuantizationType.Q8_0
for name, tensor in json.loads(bytes(raw[8:start])).items():
    if name == "__metadata__":
        continue
    begin, end = (start + offset for offset in tensor["data_offsets"])
    weights = (np.asarray(raw[begin:end]).view("<u2").astype("<u4") << 16).view("<f4").reshape(tensor["shape"])
    if rotated := heads if "q_proj" in name else shared_heads if "k_proj" in name else 0:
        # llama.cpp rotates neighbouring pairs, and Hugging Face the two halves.
        weights = weights.reshape(rotated, 2, -1, weights.shape[1]).swapaxes(1, 2).reshape(weights.shape)
    own = names.get_name(name, try_suffixes=(".weight",))
    if weights.ndim == 1:
        writer.add_tensor(own, weights)
    else:
        writer.add_tensor(own, gguf.quants.quantize(weights, kind), raw_dtype=kind)
writer.write_header_to_file()
writer.write_kv_data_to_file()
writer.write_tensors_to_file()
writer.close()
